// The views that launch and update. Both end in a deployment.

import { get, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { activityOf } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { may } from "../base/session.js";
import { Proposal } from "../deployments/proposal.js";
import { RepositoryForm } from "../git/form.js";
import { empty, head, help, link, loaded, warning } from "../parts/layout.js";

const notAllowed = "You may look, but not launch or update. An owner of your organisation can make you an operator.";

/** @param {Visit} visit @returns {Draw} */
export function launchView({ signal, query }) {
  const [entry, home] = [query.get("entry"), query.get("organisation") ?? "default"];
  const forms = new Resource(signal, async () => {
    /** @type {List<Organisation>} */
    const { items } = await getList("organisations");
    const names = items.map(each => each.name).filter(name => may("operator", name));
    names.sort((a, b) => Number(b === home) - Number(a === home));
    const proposal = new Proposal(signal, entry ? (await get(path`catalogue/${home}/${entry}`)).file : {}, names);
    return { proposal, repository: new RepositoryForm(signal, names) };
  }, 0);
  return () => [
    head("Launch", ["From a repository, a folder, a file or the ", link("#/catalogue", "catalogue"), ". ",
      "The manual describes ", help("assemblies", "", "assembly files"), ", ", help("compose", "", "compose files"), " and ",
      help("tosca", "", "TOSCA"), "."]),
    may("operator")
      ? loaded(forms, "the form", ({ proposal, repository }) => [!entry && repository.draw(), !repository.isChosen && proposal.draw()])
      : empty(notAllowed),
  ];
}

/** @param {Visit} visit @returns {Draw} */
export function updateView({ signal, name, query }) {
  const entry = query.get("entry");
  const start = new Resource(signal, async () => {
    /** @type {[Assembly, CurrentFile]} */
    const [assembly, file] = await Promise.all([get(path`assemblies/${name}`), get(path`assemblies/${name}/file`)]);
    if (entry) {
      /** @type {{file: Upload, inputs: Input[]}} */
      const found = await get(path`catalogue/${query.get("organisation") ?? "default"}/${entry}`);
      // An entry that builds its image has this input, and any new value of it builds again.
      const date = found.inputs.some(each => each.name === "image-date") && { "input:image-date": new Date().toJSON().slice(0, 10) };
      return { assembly, proposal: new Proposal(signal, { ...found.file, ...date }, [], assembly) };
    }
    const upload = { text: file.text ?? "", fileName: file.fileName };
    return { assembly, file, proposal: new Proposal(signal, upload, [], assembly, file.text !== undefined && !file.original) };
  }, 0);
  return () => [
    head(`Update ${name}`, ["Drop the project's folder or archive, or edit its file. You see the plan before anything changes. ",
      help("updates", "", "About updates")]),
    loaded(start, "the file", ({ assembly, file, proposal }) => may("operator", assembly.organisation)
      ? [
        activityOf(name, assembly.organisation)?.repository
          && warning(`${name} follows a repository, so the next push replaces this update.`),
        entry && h("p.need.busy", {}, `This is the present file of the catalogue's entry ${entry}.`),
        file && !proposal.draft.base64 && (file.reason ? [file.reason] : file.notes).map(note => h("p.need.busy", {}, note)),
        file?.plan && h("details", {}, h("summary", {}, "The CAMP plan"), h("pre.sheet.padded", {}, file.plan)),
        proposal.draw(),
      ]
      : empty(notAllowed)),
  ];
}
