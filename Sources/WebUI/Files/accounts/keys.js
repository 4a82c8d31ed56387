// A person's keys for programs, and their SSH keys.

import { Problem, change, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { ago, day } from "../base/words.js";
import { ask, confirmLoss, reveal } from "../parts/dialog.js";
import { bind, button, checkbox, choice, field, labelled, rowButton } from "../parts/forms.js";
import { aside, loaded, section, table } from "../parts/layout.js";

const allVerbs = "read logs launch update scale restart rollback start stop destroy exec secrets backup metrics preview".split(" ");

/**
 * The verbs of the usual purposes. The others have no list: one has no limit, and in the last a person chooses.
 * @type {Record<string, string[] | undefined>}
 */
const purposeVerbs = { deploy: ["read", "logs", "launch", "update"], watch: ["read", "logs"], preview: ["preview"] };
const purposes = [["all", "All that you may"], ["deploy", "Deploy, and read state and logs"], ["watch", "Read state and logs"],
  ["preview", "Deploy and remove previews"], ["chosen", "Only what I choose"]];

/** @param {Key} key */
function limitsOf({ assemblies, organisations, verbs }) {
  const names = assemblies?.map(name => organisations?.[name] ? `${name} (${organisations[name]})` : name);
  return `${verbs?.join(", ") ?? "all verbs"} on ${names?.join(", ") ?? "all assemblies"}`;
}

function askKey() {
  const chosen = { purpose: "all" };
  ask({
    title: "A key for a program",
    body: () => [
      field("Name", "title", { required: true }),
      field("Assemblies", "assemblies", { placeholder: "shop, acme/wiki" }, "Without any, it is for all your assemblies."),
      field("Organisation", "organisation", {}, "That of the assemblies. By default it is each name's owner, or else your usual one."),
      choice("It may", "purpose", purposes, bind(chosen, "purpose")),
      chosen.purpose === "chosen"
        && h("fieldset.row", {}, h("legend", {}, "Verbs"), allVerbs.map(verb => checkbox(verb, `verb:${verb}`))),
      choice("Expires", "days", [["90", "In 90 days"], ["365", "In a year"], ["", "Never"]]),
      checkbox("It also signs requests (X-Megam-HMAC)", "signs"),
    ],
    verb: "Make key",
    async submit({ title, assemblies, organisation, days, signs, purpose, ...others }) {
      const verbs = purpose === "chosen" ? allVerbs.filter(verb => others[`verb:${verb}`]) : purposeVerbs[purpose];
      if (verbs?.length === 0) throw new Problem({ detail: "Choose at least one verb." });
      const key = await change("POST", "keys", {
        name: title, signs: Boolean(signs), expiresInDays: Number(days) || undefined, organisation: organisation.trim() || undefined,
        assemblies: assemblies.trim() ? assemblies.split(/[\s,]+/).filter(Boolean) : undefined, verbs,
      });
      const limits = key.assemblies || key.verbs ? ` It has ${limitsOf(key)}.` : "";
      const note = key.warning ? ` Note that ${key.warning}.` : "";
      reveal(`The key ${title}`, key.secret, `A program sends it as Authorization: Bearer KEY.${limits}${note}`);
    },
  });
}

function askSSHKey() {
  ask({
    title: "Add an SSH key",
    body: () => [
      labelled("Public key", h("textarea", { name: "publicKey", rows: 4, required: true, spellcheck: "false" }),
        "The line in a file such as ~/.ssh/id_ed25519.pub"),
      field("Name", "title", { placeholder: "the key's comment" }),
    ],
    verb: "Add",
    submit: ({ publicKey, title }) => change("POST", "ssh-keys", { publicKey: publicKey.trim(), name: title || undefined }),
  });
}

/** @param {AbortSignal} signal @param {string} email Empty for the reader's own keys. @returns {Draw} */
export function keyTables(signal, email) {
  /** @type {Loaded<List<Key>>} */
  const keys = new Resource(signal, () => getList("keys", { email }));
  /** @type {Loaded<List<SSHKey>>} */
  const sshKeys = new Resource(signal, () => getList("ssh-keys", { email }));
  return () => [
    section("Keys for programs", loaded(keys, "the keys", ({ items }) => table(items, key => key.id, {
      Name: key => [key.name, key.signs && aside("signs requests"),
        (key.assemblies || key.verbs) && aside(limitsOf(key)), key.warning && h("div.small.warned", {}, key.warning)],
      "Last used": key => key.lastUsedAt ? ago(key.lastUsedAt) : "never",
      "Expires.wide": key => key.expiresAt ? day(key.expiresAt) : "never",
      ".actions": ({ id, name }) => rowButton("Revoke…", name, () =>
        confirmLoss("Revoke", name, "Programs that use this key are refused from now on.", () => change("DELETE", path`keys/${id}`))),
    }, "No keys. With a key, a program uses the REST API.")), !email && button("New key…", askKey, { class: "slim" })),
    section("SSH keys", loaded(sshKeys, "the SSH keys", ({ items }) => table(items, key => key.id, {
      Key: key => [key.name, aside(key.type, " ", h("code", {}, key.fingerprint))],
      ".actions": ({ id, name }) => rowButton("Remove…", name, () => confirmLoss("Remove", name,
        "The key leaves the organisations' authorized_keys. Copies on machines stay.", () => change("DELETE", path`ssh-keys/${id}`))),
    }, "No SSH keys. An organisation's authorized_keys has those of its operators and owners.")),
    !email && button("Add SSH key…", askSSHKey, { class: "slim" })),
  ];
}
