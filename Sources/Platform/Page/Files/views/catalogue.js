// Files that an organisation keeps ready to launch.

import { change, getList, path, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { may } from "../base/session.js";
import { ago } from "../base/words.js";
import { ask, confirmLoss, tell } from "../parts/dialog.js";
import { checkbox, field, rowButton } from "../parts/forms.js";
import { aside, empty, head, loaded, row } from "../parts/layout.js";

/** @param {Upload} file @param {string | undefined} name @param {string} organisation */
export function askToKeep(file, name, organisation) {
  ask({
    title: `Keep in the catalogue of ${organisation}`,
    body: () => [
      field("Name", "title", { value: name, required: true }),
      field("Description", "description", {}, "The file is kept without the inputs that you have typed."),
      checkbox("Replace an entry of this name", "replace"),
    ],
    verb: "Keep",
    async submit({ title, description, replace }) {
      await change("POST", "catalogue",
        { ...file, name: title, organisation, description: description || undefined, replace: Boolean(replace) });
      tell(`${title} is in the catalogue.`);
    },
  });
}

/** @param {Entry} entry */
function card({ organisation, name, description, format, by, updatedAt, isShipped }) {
  const href = withQuery("#/launch", { organisation, entry: name });
  const remove = () => confirmLoss("Remove", name, "The file leaves the catalogue. Assemblies that were launched from it go on.",
    () => change("DELETE", path`catalogue/${organisation}/${name}`));
  return h("article.sheet.padded.stack", { key: href },
    h("h2", {}, name), h("p", {}, description),
    aside(`${format === "tosca" ? "TOSCA" : format} · ${organisation} · ${isShipped ? "comes with Megam" : `${by}, ${ago(updatedAt)}`}`),
    may("operator", organisation)
      && row(h("a.button.slim", { href, "aria-label": `Launch… ${name}` }, "Launch…"),
        !isShipped && rowButton("Remove…", name, remove)));
}

/** @param {Visit} visit @returns {Draw} */
export function catalogueView({ signal }) {
  /** @type {Loaded<List<Entry>>} */
  const entries = new Resource(signal, () => getList("catalogue", { shipped: true }));
  return () => [
    head("Catalogue", ["Files that are ready to launch. ", may("operator") && "To add one, open it and choose “Keep in catalogue”."],
      may("operator") && h("a.button.main", { href: "#/launch" }, "Open a file…")),
    loaded(entries, "the catalogue", ({ items }) => items.length ? h("div.cards", {}, items.map(card)) : empty("The catalogue is empty.")),
  ];
}
