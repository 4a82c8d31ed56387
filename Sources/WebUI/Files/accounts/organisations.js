// Organisations with their members, quotas and permissions.

import { assemblyLink } from "../base/address.js";
import { change, download, get, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { assemblies } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { isAdmin, may, roles } from "../base/session.js";
import { bytes, figure } from "../base/words.js";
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

/** The permissions with a fixed name, and what each allows. */
const permissions = {
  root: "run processes as root or any other user",
  "node-files": "take secrets from the files of a node",
  "outside-keys": "take secrets from keys outside the assembly",
  "container-engine": "run containers as any user, with the engine's capabilities",
  metadata: "reach the cloud's metadata addresses",
  privileged: "give containers devices, further capabilities, the node's paths and the engine's socket",
  "preview-builds": "be built for previews on a node whose builder has no user namespace",
};

/** @param {string} organisation */
function askGrant(organisation) {
  ask({
    title: `Grant ${organisation} a permission`,
    body: () => [
      field("Permission", "permission", { required: true, list: "permissions" }, "Choose one, or write user:NAME for a single user."),
      h("datalist", { id: "permissions" }, Object.entries(permissions).map(([value, text]) => h("option", { key: value, value }, text))),
      h("p", {}, "Most permissions let its operators take over the nodes that run their components."),
    ],
    verb: "Grant",
    submit: ({ permission }) => change("POST", path`organisations/${organisation}/grant`, { permissions: [permission.trim()] }),
  });
}

/** @param {OrganisationStatus} status */
function askQuota({ name, quota: { millicores, memoryBytes, instances, machines, routes } }) {
  // The rounded form of the table would change the quota when it is sent back.
  const memory = memoryBytes && memoryBytes % 2 ** 20 === 0 ? `${memoryBytes / 2 ** 20}MiB` : memoryBytes;
  ask({
    title: `The quota of ${name}`,
    body: () => [
      field("Cores", "cores", { value: `${millicores === undefined ? "" : millicores / 1000}` }, "Such as 8 or 0.5."),
      field("Memory", "memory", { value: `${memory ?? ""}` }, "Such as 16GiB."),
      field("Instances", "instances", { value: `${instances ?? ""}`, inputmode: "numeric" }),
      field("Machines of its own", "machines", { value: `${machines ?? ""}`, inputmode: "numeric" },
        "Left empty, it is 0 if cores or memory are limited."),
      field("Routes", "routes", { value: `${routes ?? ""}`, inputmode: "numeric" }),
      h("p", {}, "An empty field sets no limit. A lower quota stops nothing."),
    ],
    verb: "Save",
    submit: values => change("POST", path`organisations/${name}/set-quota`,
      Object.fromEntries(Object.entries(values).map(([key, text]) => [key, text.trim() || "none"]))),
  });
}

/** @param {OrganisationStatus} status */
function quotaSection(status) {
  const cores = (/** @type {number} */ millicores) => figure(millicores / 1000);
  /** @type {[string, keyof Usage | "routes", (amount: number) => string][]} */
  const amounts = [["Cores", "millicores", cores], ["Memory", "memoryBytes", bytes], ["Instances", "instances", figure]];
  if (status.usage.machines > 0 || status.quota.machines !== undefined) amounts.push(["Machines", "machines", figure]);
  if (status.quota.routes !== undefined) amounts.push(["Routes", "routes", figure]);
  const usage = { ...status.usage, routes: status.routes ?? 0 };
  return section("Quota", [
    table(amounts, ([title]) => title, {
      Resource: ([title]) => title,
      "In use.number": ([, key, words]) => words(usage[key]),
      "Quota.number": ([, key, words]) => {
        const limit = status.quota[key];
        return limit === undefined ? "none" : words(limit);
      },
    }),
    table(status.assemblies, share => share.assembly, {
      Assembly: ({ assembly, lacks }) => [
        link(assemblyLink(assembly), assembly),
        status.needsPermissions && lacks.length > 0 && aside(`Gets no new run without ${lacks.join(", ")}.`),
      ],
      "Cores.number": share => cores(share.usage.millicores),
      "Memory.number": share => bytes(share.usage.memoryBytes),
      "Instances.number": share => figure(share.usage.instances),
    }),
  ], isAdmin() && button("Set quota…", () => askQuota(status), { class: "slim" }));
}

/** @param {OrganisationStatus} status */
function permissionSection({ name, permissions: granted, needsPermissions }) {
  const revoke = (/** @type {string} */ permission) => confirmLoss("Revoke", permission,
    "Runs that need it go on until they end, and do not start again.",
    () => change("POST", path`organisations/${name}/revoke`, { permissions: [permission] }));
  return section("Permissions", [
    !needsPermissions && aside("This cluster is open, so its components need no permissions."),
    table(granted, permission => permission, {
      Permission: permission => permission,
      "Its components may": permission => /** @type {Values} */ (permissions)[permission] ?? "run processes as this user",
      ".actions": isAdmin() && (permission => rowButton("Revoke…", permission, () => revoke(permission))),
    }, "None are granted."),
  ], isAdmin() && button("Grant…", () => askGrant(name), { class: "slim" }));
}

/** @param {Visit} visit @returns {Draw} */
export function organisationView({ signal, name }) {
  /** @type {Loaded<List<Member>>} */
  const members = new Resource(signal, () => getList(path`organisations/${name}/members`));
  /** @type {Loaded<OrganisationStatus>} */
  const status = new Resource(signal, () => get(path`organisations/${name}`), 5);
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
    loaded(status, "the quota and the permissions", value => [quotaSection(value), permissionSection(value)]),
  ];
}
