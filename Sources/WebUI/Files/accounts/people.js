// All people, for admins, and one person's account.

import { change, get, getList, path, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { isAdmin, logOut, session } from "../base/session.js";
import { ago, when } from "../base/words.js";
import { ask, confirmLoss, report, reveal } from "../parts/dialog.js";
import { button, checkbox, choice, field } from "../parts/forms.js";
import { aside, head, link, loaded, section, table } from "../parts/layout.js";
import { keyTables } from "./keys.js";
import { askPassword } from "./login.js";
import { organisationList, roleChoice } from "./organisations.js";
import { drawIdentity, isSuspended } from "./provider.js";
import { drawSecondFactor } from "./second-factor.js";
import { sessionTable } from "./sessions.js";

const adminLabel = "Admin: may do everything, in all organisations";

/** @param {Person} person */
const rights = ({ admin, disabled, signOnHasLapsed, suspendedFrom, organisations }) => [
  disabled && "disabled", isSuspended({ suspendedFrom }) && "suspended", signOnHasLapsed && "sign-on has lapsed", admin && "admin",
  ...organisations.map(each => `${each.role} in ${each.name}`),
].filter(Boolean).join(" · ");

/**
 * The link leads to this page, which may stand elsewhere than the gateway.
 * @param {{person: Person, token: string, expiresAt: string}} made
 */
function revealLink({ person, token, expiresAt }) {
  const { href } = new URL(withQuery("#/login", { token }), location.href);
  reveal(`A login link for ${person.email}`, href, `Send it to them. It works once, until ${when(expiresAt)}.`);
}

/** @param {Loaded<List<Organisation>>} organisations */
function askPerson(organisations) {
  ask({
    title: "Add a person",
    body: () => [
      field("Email", "email", { inputmode: "email", required: true }), field("Name", "title"),
      choice("Organisation", "organisation", organisations.value?.items.map(each => each.name) ?? ["default"], { value: "default" }),
      roleChoice("operator"), checkbox(adminLabel, "admin"),
    ],
    verb: "Add",
    submit: async ({ title, admin, ...rest }) =>
      revealLink(await change("POST", "people", { ...rest, name: title || undefined, admin: Boolean(admin) })),
  });
}

/** @param {Person} person @param {boolean} isOwn */
function askEdit(person, isOwn) {
  ask({
    title: `Edit ${person.email}`,
    body: () => [
      field("Name", "title", { value: person.name }),
      isAdmin() && field("Email", "email", { inputmode: "email", required: true, value: person.email }),
      !isOwn && [checkbox(adminLabel, "admin", { checked: person.admin }),
        checkbox("Disabled: cannot log in, and their keys do not work", "disabled", { checked: person.disabled })],
    ],
    verb: "Save",
    async submit({ title, email, admin, disabled }) {
      const body = { name: title, email, ...!isOwn && { admin: Boolean(admin), disabled: Boolean(disabled) } };
      const saved = await change("PATCH", path`people/${person.email}`, body);
      if (!isOwn) location.replace(path`#/people/${saved.email}`);
    },
  });
}

/** @param {Visit} visit @returns {Draw} */
export function peopleView({ signal }) {
  /** @type {Loaded<List<Person>>} */
  const people = new Resource(signal, async () => isAdmin() ? getList("people") : { items: [] });
  const organisations = new Resource(signal, () => getList("organisations"));
  return () => [
    head("People", ["Your password and keys are in ", link("#/account", "your account"), "."],
      isAdmin() && h("a.button", { href: "#/sign-on" }, "Sign-on"),
      isAdmin() && button("Add a person…", () => askPerson(organisations), { class: "main" })),
    isAdmin() && section("Everybody", loaded(people, "the people", ({ items }) => table(items, person => person.email, {
      Person: person => [link(path`#/people/${person.email}`, person.email), aside(person.name)],
      Rights: person => rights(person) || "none",
      "Second factor.wide": person => person.hasSecondFactor ? "yes" : "no",
      "Last login.wide": person => person.lastLoginAt ? ago(person.lastLoginAt) : "never",
    }))),
    organisationList(organisations),
  ];
}

/** @param {Person} person */
const ownButtons = person => [button("Password…", () => askPassword(person)), button("Log out", () => report(logOut()))];

/** @param {Person} person */
const adminButtons = ({ email }) => [
  button("New login link", () => report(change("POST", path`people/${email}/link`).then(revealLink))),
  button("Delete…", () => confirmLoss("Delete", email, "Their sessions, keys and roles are deleted. Their assemblies go on.", async () => {
    await change("DELETE", path`people/${email}`);
    location.hash = "#/people";
  }), { class: "danger" }),
];

/** @param {Visit} visit @returns {Draw} */
export function personView({ signal, name }) {
  const isOwn = !name || name === session.value?.email;
  /** @type {Loaded<Person | null>} */
  const account = isOwn ? session : new Resource(signal, () => get(path`people/${name}`));
  const drawKeys = keyTables(signal, isOwn ? "" : name);
  const drawSessions = sessionTable(signal, isOwn ? "" : name);
  return () => {
    const person = account.value;
    return [
      head(person?.email ?? name, person && [person.name, rights(person)].filter(Boolean).join(" · "),
        person && [button("Edit…", () => askEdit(person, isOwn)), isOwn ? ownButtons(person) : adminButtons(person)]),
      loaded(account, "this account", drawKeys),
      person && [drawSecondFactor(person, isOwn), drawIdentity(person, isOwn), drawSessions()],
    ];
  };
}
