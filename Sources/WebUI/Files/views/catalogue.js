// Files that an organisation keeps ready to launch.

import { assemblyLink } from "../base/address.js";
import { Problem, call, change, get, getList, path, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { assemblies } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { may } from "../base/session.js";
import { ago } from "../base/words.js";
import { mayChange } from "../assembly/actions.js";
import { ask, confirmLoss, tell } from "../parts/dialog.js";
import { checkbox, choice, field, rowButton } from "../parts/forms.js";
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

const updatable = () => assemblies().filter(row => !row.copyOf && mayChange(row)).map(row => row.name);

/** @param {string} organisation @param {string} entry */
function askUpdate(organisation, entry) {
  ask({
    title: `Update an application to ${entry}`,
    body: () => choice("Application", "assembly", updatable().sort((a, b) => Number(b === entry) - Number(a === entry)), {},
      "It gets the entry's present file and images, and keeps its inputs. You see the plan first."),
    verb: "Continue",
    async submit({ assembly }) {
      /** @type {[{file: Upload}, Assembly]} */
      const [{ file }, present] = await Promise.all([get(path`catalogue/${organisation}/${entry}`), get(path`assemblies/${assembly}`)]);
      /** @type {Check} */
      const { nodes } = await call("POST", "check", { ...file, name: assembly });
      // A wrong choice must not turn some application into a database. An entry may drop a job.
      const other = present.specification.components.find(each => !each.isJob && !nodes.some(node => node.name === each.name));
      if (other) throw new Problem({ detail: `${assembly} has ${other.name}, which ${entry} lacks. Choose another application.` });
      location.hash = assemblyLink(assembly, "update", { organisation, entry });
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
        updatable().length > 0 && rowButton("Update an application…", `to ${name}`, () => askUpdate(organisation, name)),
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
