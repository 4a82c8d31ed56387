// Launch and update: a file, its inputs, then the plan, and only then the change.

import { assemblyLink } from "../base/address.js";
import { Problem, call, change, get, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { may, session } from "../base/session.js";
import { versionOf } from "../assembly/actions.js";
import { tell } from "../parts/dialog.js";
import { Task, bind, button, choice, field } from "../parts/forms.js";
import { aside, empty, head, help, link, loaded, row, section, warning } from "../parts/layout.js";
import { drawPlan } from "../parts/plan.js";
import { Source, afterBuilds } from "../parts/source.js";
import { askToKeep } from "./catalogue.js";

/**
 * Drafts outlast a look at another view and a new login. They may hold secrets, so they stay in memory.
 * @type {Map<string, Values>}
 */
const drafts = new Map();

/** The form of a launch, or of an update of `current`. */
class Proposal {
  /** @param {AbortSignal} signal @param {Upload} file @param {string[]} organisations @param {Assembly} [current] */
  constructor(signal, file, organisations, current) {
    this.signal = signal;
    this.current = current;
    this.file = file;
    this.organisations = organisations;
    this.key = JSON.stringify([session.value?.email, current?.launch ?? [file, organisations]]);
    /**
     * The fields of the file and of the form. An input is kept as `input:NAME`.
     * @type {Values}
     */
    this.draft = drafts.get(this.key)
      ?? {
        text: "", ...file, name: current?.name ?? "", organisation: organisations[0], machines: "shared",
        revision: String(current?.revision),
      };
    /** @type {Plan | undefined} */
    this.plan = undefined;
    this.edits = 0;
    /** The latest news of an image's build. */
    this.progress = "";
    /** @type {string[]} The log of the last builds. It stays after a failure. */
    this.buildLog = [];
    this.task = new Task();
    this.edited = () => {
      drafts.set(this.key, this.draft);
      this.edits++;
      this.buildLog = [];
      this.plan = this.task.problem = undefined;
    };
    this.source = new Source(signal, this.draft, this.edited, current?.name);
  }

  /**
   * Returns the value that an earlier launch or update was given, which holds until it is changed.
   * @param {string} input
   */
  given(input) {
    const specification = this.current?.specification;
    return specification?.givenInputs?.includes(input) ? specification.inputs[input] : undefined;
  }

  /** @param {string} input */
  hadInput(input) {
    return this.current?.specification.inputs[input] !== undefined;
  }

  get body() {
    const { draft } = this;
    const check = this.source.check.value;
    const typed = Object.entries(draft).flatMap(([key, value]) => key.startsWith("input:") ? [[key.slice("input:".length), value]] : [])
      .filter(([name]) => !check?.valid || check.inputs.some(input => input.name === name));
    const resetInputs = typed.filter(([name, value]) => value === "" && this.given(name) !== undefined).map(([name]) => name);
    return {
      ...this.source.request, inputs: Object.fromEntries(typed.filter(([, value]) => value)),
      ...this.current ? { resetInputs } : { organisation: draft.organisation, ownMachines: draft.machines === "own" || undefined },
    };
  }

  async foresee() {
    if (this.source.isEmpty) throw new Problem({ detail: "Paste, choose or drop a file first." });
    const { edits } = this;
    /** @type {Plan} */
    const plan = await call("POST", "plan", this.body);
    if (plan.revision && !this.current) throw new Problem({ detail: `${plan.name} exists already. Give this one another name.` });
    const isSameFile = !this.draft.base64 && this.draft.text === this.file.text;
    if (!plan.changed && isSameFile) {
      const unknown = plan.unknownImages && `The look-up of ${plan.unknownImages.join(", ")} has failed. Try again later.`;
      throw new Problem({ detail: unknown ?? "This changes nothing. Edit the file or an input." });
    }
    if (edits === this.edits) this.plan = plan;
  }

  /** @param {Plan} plan */
  async carryOut({ name, revision = 0, warnings }) {
    // After a failure the person must see a fresh plan.
    const { body, current } = this;
    const send = () => current
      ? change("PUT", path`assemblies/${name}`, body, versionOf({ ...current, revision }))
      : change("POST", "assemblies", body);
    this.buildLog = [];
    const answer = await afterBuilds(send, this.signal, (progress, buildLog) => Object.assign(this, { progress, buildLog }))
      .finally(() => Object.assign(this, { plan: undefined, progress: "" }));
    drafts.delete(this.key);
    const unseen = answer.warnings.filter((/** @type {string} */ text) => !warnings.includes(text));
    const updated = answer.changed ? `${name} is updating to revision ${answer.revision}.` : `The file of ${name} is saved.`;
    tell(this.current ? updated : `${name} is launched.`, { warnings: unseen });
    if (!this.signal.aborted) location.hash = assemblyLink(name);
  }

  /** @param {Input} input */
  drawInput({ name, description, missing, secret, default: fallback }) {
    const given = this.given(name);
    const binding = bind(this.draft, `input:${name}`, this.edited);
    // The gateway hides a part of some values, such as the password in a URL. The rest must not be sent back as the value.
    const isHidden = secret || given?.includes("(secret)");
    const isKept = given === undefined ? isHidden && this.hadInput(name) : binding.value === undefined;
    return field(name, `input:${name}`, {
      ...binding, ...isHidden ? { type: "password", autocomplete: "new-password" } : { value: binding.value ?? given },
      required: missing && !this.current, placeholder: isKept ? "stays as it is" : fallback ?? (missing && "required"),
    }, description);
  }

  draw() {
    const { draft, task, plan, source, current, organisations } = this;
    const check = source.check.value;
    // A file that the gateway wrote from values uses none of the old inputs, so a field for one would change nothing.
    const isUsed = (/** @type {Input} */ { name }) => check?.form !== "assembly" || draft.base64 || draft.text.includes(`\${${name}}`);
    const inputs = check?.inputs.filter(input => isUsed(input) || input.missing && !this.hadInput(input.name)) ?? [];
    const unnamed = check?.errors.some(error => error.element === "name") ? "required" : "as in the file";
    const newest = current && rowOf(current.name)?.revision;
    return task.form(() => this.plan ? this.carryOut(this.plan) : this.foresee(),
      newest && newest > Number(draft.revision)
        && warning(`Revision ${newest} was made meanwhile. The plan shows what your file would undo.`),
      h("div.two", {}, source.draw(task.problem?.errors ?? []), h("div.stack", {},
        section("Settings", h("div.sheet.padded.stack", {},
          !current && field("Name", "title", { ...bind(draft, "name", source.changed), placeholder: check?.name ?? unnamed }),
          organisations.length > 1 && choice("Organisation", "organisation", organisations, bind(draft, "organisation", this.edited)),
          !current && choice("Machines", "machines", [["shared", "Shared with others"], ["own", "One from a pool for each component"]],
            bind(draft, "machines", this.edited)),
          inputs.length ? inputs.map(input => this.drawInput(input)) : aside("If the file uses inputs, they appear here."))),
        h("div", { "aria-live": "polite" },
          plan && (plan.changed ? drawPlan(plan) : aside("Only the file's text changes. Everything runs on as it is."))),
        this.progress && h("p.need.busy", { role: "status" }, h("span", {}, this.progress, aside("Stay here until it ends."))),
        this.buildLog.length > 0
          && h("div.log.latest", { role: "region", "aria-label": "Build log", tabindex: 0 }, h("pre", {}, this.buildLog.join("\n"))),
        task.complaint(),
        row(task.submitButton(!plan ? "Show plan" : !plan.changed ? "Save file" : current ? "Update" : "Launch"),
          current ? h("a.button", { href: assemblyLink(current.name), onclick: () => drafts.delete(this.key) }, "Cancel")
            : check?.valid
              && button("Keep in catalogue…", () => askToKeep(source.upload, draft.name || check.name, draft.organisation))))));
  }
}

const notAllowed = "You may look, but not launch or update. An owner of your organisation can make you an operator.";

/** @param {Visit} visit @returns {Draw} */
export function launchView({ signal, query }) {
  const [entry, home] = [query.get("entry"), query.get("organisation") ?? "default"];
  const proposal = new Resource(signal, async () => {
    /** @type {List<Organisation>} */
    const { items } = await getList("organisations");
    const names = items.map(each => each.name).filter(name => may("operator", name));
    names.sort((a, b) => Number(b === home) - Number(a === home));
    return new Proposal(signal, entry ? (await get(path`catalogue/${home}/${entry}`)).file : {}, names);
  }, 0);
  return () => [
    head("Launch", ["From a file, or from the ", link("#/catalogue", "catalogue"), ". You see the plan before anything starts. ",
      "The manual describes ", help("assemblies", "", "assembly files"), ", ", help("compose", "", "compose files"), " and ",
      help("tosca", "", "TOSCA"), "."]),
    may("operator") ? loaded(proposal, "the form", value => value.draw()) : empty(notAllowed),
  ];
}

/** @param {Visit} visit @returns {Draw} */
export function updateView({ signal, name }) {
  const start = new Resource(signal, async () => {
    /** @type {[Assembly, CurrentFile]} */
    const [assembly, file] = await Promise.all([get(path`assemblies/${name}`), get(path`assemblies/${name}/file`)]);
    return { assembly, file, proposal: new Proposal(signal, { text: file.text ?? "", fileName: file.fileName }, [], assembly) };
  }, 0);
  return () => [
    head(`Update ${name}`, ["Edit the file, or paste or drop a new one. You see the plan before anything changes. ",
      help("updates", "", "About updates")]),
    loaded(start, "the file", ({ assembly, file, proposal }) => may("operator", assembly.organisation)
      ? [
        (file.reason ? [file.reason] : file.notes).map(note => h("p.need.busy", {}, note)),
        file.plan && h("details", {}, h("summary", {}, "The CAMP plan"), h("pre.sheet.padded", {}, file.plan)),
        proposal.draw(),
      ]
      : empty(notAllowed)),
  ];
}
