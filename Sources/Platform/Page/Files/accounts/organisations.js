// Organisations and their members.

import { change, download, getList, path } from "../base/api.js";
import { assemblies } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { isAdmin, may, roles } from "../base/session.js";
import { ask, confirmLoss, report } from "../parts/dialog.js";
import { button, checkbox, choice, field, rowButton } from "../parts/forms.js";
import { aside, head, link, loaded, section, table } from "../parts/layout.js";

/** @param {string} value */
export const roleChoice = value =>
  choice("Role", "role", roles, { value }, "A viewer reads. An operator also launches and changes. An owner also chooses the members.");

function askOrganisation() {
  ask({
    title: "A new organisation",
    body: task => [
      field("Name", "title", { required: true }, "Lower-case letters, digits and hyphens."),
      task.problem?.code === "name-retired" && checkbox("Bring the removed organisation back", "restore"),
    ],
    verb: "Create",
    submit: ({ title, restore }) => change("POST", "organisations", { name: title, restore: Boolean(restore) }),
  });
}

/** @param {Loaded<List<Organisation>>} organisations */
export function organisationList(organisations) {
  return section("Organisations", loaded(organisations, "the organisations", ({ items }) => table(items, each => each.name, {
    Name: ({ name }) => link(path`#/organisations/${name}`, name),
    "Your role": each => each.role ?? "admin",
    "Assemblies.number": ({ name }) => assemblies().filter(row => row.organisation === name).length,
  }, "You are in no organisation yet. Ask an owner or an admin to add you.")),
  isAdmin() && button("New organisation…", askOrganisation, { class: "slim" }));
}

/** @param {string} organisation @param {Member} [member] */
function askMember(organisation, member) {
  ask({
    title: member ? `The role of ${member.email}` : `Add a member to ${organisation}`,
    body: () => [
      !member && field("Email", "email", { inputmode: "email", required: true }, "An admin must have added this person."),
      roleChoice(member?.role ?? "operator"),
    ],
    verb: "Save",
    submit: ({ email, role }) => change("PUT", path`organisations/${organisation}/members/${member?.email ?? email}`, { role }),
  });
}

/** @param {Visit} visit @returns {Draw} */
export function organisationView({ signal, name }) {
  /** @type {Loaded<List<Member>>} */
  const members = new Resource(signal, () => getList(path`organisations/${name}/members`));
  const remove = () => confirmLoss("Delete", name, "Its members lose their roles. It must be empty.", async () => {
    await change("DELETE", path`organisations/${name}`);
    location.hash = "#/people";
  });
  return () => [
    head(name, "The members of an organisation see its assemblies, logs and catalogue.",
      may("owner", name) && button("Add a member…", () => askMember(name), { class: "main" }),
      button("Download SSH keys", () => report(download(path`organisations/${name}/authorized_keys`, "authorized_keys"))),
      isAdmin() && name !== "default" && button("Delete…", remove, { class: "danger" })),
    loaded(members, "the members", ({ items }) => table(items, member => member.email, {
      Member: member => [member.email, aside(member.name)],
      "Role.name": member => member.role,
      ".actions": may("owner", name) && (member => [
        rowButton("Role…", member.email, () => askMember(name, member)),
        rowButton("Remove…", member.email, () => confirmLoss("Remove", member.email, `They lose their role in ${name}.`,
          () => change("DELETE", path`organisations/${name}/members/${member.email}`))),
      ]),
    }, "No members yet.")),
  ];
}
