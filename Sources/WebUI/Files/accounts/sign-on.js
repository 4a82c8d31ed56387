// The admins' settings of logins: the second factor, passwords, and the OpenID Connect provider.

import { Problem, change, get } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { ask, confirmLoss, tell } from "../parts/dialog.js";
import { button, checkbox, choice, field, labelled } from "../parts/forms.js";
import { aside, empty, head, help, loaded, row, section, table } from "../parts/layout.js";

/** @type {Values} */
const secondFactors = { optional: "Optional", admins: "Required of admins", everyone: "Required of everyone" };
/** @type {Values} */
const passwords = { everyone: "Everyone", admins: "Only admins", nobody: "Nobody" };
/** @type {Values} */
const lapses = { suspended: "Suspended", marked: "Only marked" };

/** @param {GroupRule} rule */
const ruleText = ({ group, organisation, role }) => `${group}=${organisation ? `${organisation}:${role}` : "admin"}`;

/** @param {string} line @returns {GroupRule} */
function readRule(line) {
  const [, group, organisation, role] = /^(.+)=(?:admin|([^=:]+):(viewer|operator|owner))$/.exec(line) ?? [];
  if (!group) throw new Problem({ detail: `Groups: write ${line} as GROUP=admin or GROUP=ORGANISATION:ROLE.` });
  return organisation ? { group, organisation, role } : { group, admin: true };
}

/** @param {SignOnSettings} settings */
function askPolicy({ policy, provider }) {
  ask({
    title: "The rules of logins",
    body: () => [
      choice("Second factor", "secondFactor", Object.entries(secondFactors), { value: policy.secondFactor },
        "A person without one must set it up before anything else. Keys go on working."),
      choice("Passwords", "passwords", Object.entries(passwords), { value: policy.passwords }, "The others need the provider, or a link."),
      provider && choice("After 30 days without a sign-on", "lapsed", Object.entries(lapses), { value: policy.lapsed ?? "marked" },
        "A suspension refuses the person's keys and password, and the accounts that they have invited, until they sign on again."),
    ],
    verb: "Save",
    submit: values => change("PATCH", "sign-on/policy", values),
  });
}

/** @param {SignOnSettings} settings */
function askProvider({ provider, redirectURL }) {
  const lines = (/** @type {string} */ name, /** @type {string | undefined} */ value) =>
    h("textarea", { name, rows: 3, spellcheck: "false", value });
  ask({
    title: "The OpenID Connect provider",
    body: () => [
      field("Redirect URL", "redirectURL", { required: true, value: redirectURL }, "This page's address. Register it at the provider."),
      field("Issuer", "issuer", { required: true, value: provider?.issuer, placeholder: "https://accounts.google.com" }),
      field("Client id", "clientID", { required: true, value: provider?.clientID }),
      field("Client secret", "clientSecret", { type: "password", required: !provider }, provider && "Leave it empty to keep it."),
      labelled("Groups", lines("groups", provider?.groups?.map(ruleText).join("\n")),
        "One on each line: developers=default:operator, or platform=admin. Other people do not get in."),
      field("Groups claim", "groupsClaim", { value: provider?.groupsClaim, placeholder: "groups" }, "Entra has roles, and Google hd."),
      checkbox("Do not ask for the scope groups", "omitsGroupsScope", { checked: provider?.omitsGroupsScope }),
      checkbox("A verified email opens the existing account of that email", "matchesEmails", { checked: provider?.matchesEmails }),
      aside("That also opens an admin's account. Allow it only if people cannot choose their email at the provider. ",
        "Gitea calls every email verified."),
      checkbox("The provider asks for a second factor itself", "checksSecondFactor", { checked: provider?.checksSecondFactor }),
      h("details", {}, h("summary", {}, "Name, scopes, a private authority and more"), h("div.stack", {},
        field("Name on the login page", "title", { value: provider?.name }),
        field("Further scopes", "scopes", { value: provider?.scopes?.join(" ") }),
        field("Further audiences", "audiences", { value: provider?.audiences?.join(" ") },
          "Those that ID tokens may name beside the client."),
        checkbox("Allow plain HTTP for the way back to this page", "allowsHTTP", { checked: provider?.allowsHTTP }),
        labelled("The provider's own authority", lines("authority", provider?.authority), "Certificates as PEM."))),
    ],
    verb: "Try and save",
    async submit(values) {
      const text = (/** @type {string} */ name) => values[name].trim() || undefined;
      await change("PUT", "sign-on/provider", {
        issuer: text("issuer"), clientID: text("clientID"), clientSecret: text("clientSecret"), redirectURL: text("redirectURL"),
        name: text("title"), groupsClaim: text("groupsClaim"), authority: text("authority"), scopes: text("scopes")?.split(/\s+/),
        groups: values.groups.split("\n").map(line => line.trim()).filter(Boolean).map(readRule),
        audiences: text("audiences")?.split(/\s+/), allowsHTTP: Boolean(values.allowsHTTP),
        omitsGroupsScope: values.omitsGroupsScope ? true : undefined,
        matchesEmails: Boolean(values.matchesEmails), checksSecondFactor: Boolean(values.checksSecondFactor),
      });
      tell("The provider answers. Sign on once, which alone tries the redirect URL and the groups.");
    },
  });
}

function askRemoval() {
  confirmLoss("Remove", "the provider", "Its sessions end, and everyone may use a password again. People and their roles stay.",
    () => change("DELETE", "sign-on/provider"));
}

/** @param {IdentityProvider} provider */
const drawProvider = ({ issuer, clientID, groups = [] }) => [
  aside(issuer, " with the client ", clientID),
  table(groups, ruleText, { Group: rule => rule.group, Gets: rule => rule.admin ? "admin" : `${rule.role} in ${rule.organisation}` },
    "No group has a role, so only people with an account here get in."),
  aside("A dismissal at the provider ends no key, SSH key or password here. Also disable that person under People."),
];

/** @param {Visit} visit @returns {Draw} */
export function signOnView({ signal }) {
  /** @type {Loaded<SignOnSettings>} */
  const resource = new Resource(signal, () => get("sign-on/settings"));
  const slim = { class: "slim" };
  return () => [
    head("Sign-on", help("sign-on", "", "Second factor and single sign-on")),
    loaded(resource, "the settings", settings => [
      section("Rules", h("div.sheet.padded", {},
        h("div", {}, "Second factor: ", secondFactors[settings.policy.secondFactor]),
        h("div", {}, "Passwords: ", passwords[settings.policy.passwords]),
        settings.provider && h("div", {}, "After 30 days without a sign-on: ", lapses[settings.policy.lapsed ?? "marked"]),
        settings.provider && !settings.policy.lapsed && h("div", {}, "So a person whom the provider dismisses keeps their keys.")),
      button("Change the rules…", () => askPolicy(settings), slim)),
      section("Provider", settings.provider ? drawProvider(settings.provider) : empty("No provider. People log in by passwords and links."),
        row(button("Set the provider…", () => askProvider(settings), slim), settings.provider && button("Remove…", askRemoval, slim))),
    ]),
  ];
}
