// The secrets of one assembly or of all. The gateway never sends a value.

import { change, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { may } from "../base/session.js";
import { ago } from "../base/words.js";
import { ask, confirmLoss, tell } from "../parts/dialog.js";
import { button, choice, field, labelled, rowButton } from "../parts/forms.js";
import { aside, loaded, section, table } from "../parts/layout.js";

/**
 * Asks for a value, and for the names that are not known yet.
 * @param {{assembly: string, name?: string}} known @param {string[]} organisations The choice for an assembly that is not launched.
 */
function askSecret(known, organisations) {
  ask({
    title: known.name ? `A new value for ${known.name}` : "Set a secret",
    body: () => [
      !known.assembly && field("Assembly", "assembly", { required: true }, "It need not be launched yet."),
      !known.assembly && organisations.length > 1
        && choice("Organisation", "organisation", [["", "That of the assembly, or the default"], ...organisations]),
      !known.name && field("Name", "title", { required: true },
        "This only stores it. An assembly's tab Variables gives a secret to a component."),
      labelled("Value", h("textarea", { name: "value", rows: 4, required: true, autocomplete: "off", spellcheck: "false" }),
        "It is not shown again."),
    ],
    verb: "Set",
    async submit({ assembly = known.assembly, title = known.name ?? "", organisation, value }) {
      const body = { value, organisation: organisation || undefined };
      const { warning } = await change("PUT", path`secrets/${assembly.trim()}/${title.trim()}`, body);
      tell(warning ? `The secret is set, but ${warning}.` : "The secret is set. Each instance gets it at its next start.");
    },
  });
}

/** @param {List<Secret>} list */
function secretTable({ items }) {
  const remove = (/** @type {Secret} */ { assembly, name }) => confirmLoss("Remove", `the secret ${name}`,
    "Running instances keep it. An instance that needs it waits at its next start.",
    () => change("DELETE", path`secrets/${assembly}/${name}`));
  return table(items, each => `${each.assembly} ${each.name}`, {
    Secret: each => [`${each.assembly} · ${each.name}`, aside(each.organisation)],
    "Set.wide": each => [ago(each.updatedAt), each.by && aside(each.by)],
    ".actions": each => may("operator", each.organisation)
      && [rowButton("Replace…", each.name, () => askSecret(each, [])), " ", rowButton("Remove…", each.name, () => remove(each))],
  }, "No secrets. A secret keeps a password out of the assembly's file.");
}

/** @param {Visit} visit @returns {Draw} */
export function secretSection({ signal, name: assembly }) {
  /** @type {Loaded<List<Secret>>} */
  const secrets = new Resource(signal, () => getList("secrets", { assembly }));
  /** @type {Loaded<List<Organisation>>} */
  const organisations = new Resource(signal, async () => assembly ? { items: [] } : getList("organisations"), 0);
  const names = () => (organisations.value?.items ?? []).map(each => each.name);
  const add = () => askSecret({ assembly }, names().filter(name => may("operator", name)));
  return () => section("Secrets", loaded(secrets, "the secrets", secretTable),
    may("operator", rowOf(assembly)?.organisation) && button("Set a secret…", add, { class: "slim" }));
}
