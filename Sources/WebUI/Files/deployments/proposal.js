// The form of a launch or an update: a source, its values, then the plan, and only then the deployment.

import { address, assemblyLink } from "../base/address.js";
import { Problem, call, change, newToken, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf } from "../base/live.js";
import { session } from "../base/session.js";
import { versionOf } from "../assembly/actions.js";
import { tell } from "../parts/dialog.js";
import { Task, bind, button, choice, field } from "../parts/forms.js";
import { row, section, warning } from "../parts/layout.js";
import { drawPlanned } from "../parts/plan.js";
import { Source } from "../parts/source.js";
import { envFileField, envFileOf, hasEnvFile } from "../variables/env-file.js";
import { askToKeep } from "../views/catalogue.js";
import { deploymentLink, onNewGateway } from "./calls.js";
import { DirectChange, needsDirectWay } from "./direct.js";
import { drawInputs, typedInputs } from "./inputs.js";
import { isRehearsed, rehearsalBoxes, rehearsalFields } from "./rehearsal.js";

/**
 * Drafts outlast a look at another view and a new login. They may hold secrets, so they stay in memory.
 * @type {Map<string, Values>}
 */
const drafts = new Map();
/** @type {{link: string, key: string, draft: Values} | undefined} */
let lastSent;

/**
 * Fills the form again with what it had sent for a deployment, if this tab has sent that last.
 * @param {Deployment} deployment
 */
export function restoreDraft(deployment) {
  if (lastSent?.link === deploymentLink(deployment)) drafts.set(lastSent.key, lastSent.draft);
}

export class Proposal {
  /**
   * @param {AbortSignal} signal @param {Upload} file @param {string[]} organisations
   * @param {Assembly} [current] The assembly to update. @param {boolean} isWritten The gateway has written the file from its values.
   */
  constructor(signal, file, organisations, current, isWritten = false) {
    this.signal = signal;
    this.current = current;
    this.file = file;
    this.isWritten = isWritten;
    this.organisations = organisations;
    this.key = JSON.stringify([session.value?.email, current ? [current.launch, address().query.get("entry")] : [file, organisations]]);
    /**
     * The fields of the file and of the form. An input is kept as `input:NAME`.
     * @type {Values}
     */
    this.draft = drafts.get(this.key)
      ?? {
        text: "", ...file, name: current?.name ?? "", organisation: organisations[0], machines: "shared",
        revision: String(current?.revision),
      };
    /** @type {DeploymentPlan & {token: string} | undefined} */
    this.planned = undefined;
    /** @type {DirectChange | undefined} It takes the place of a deployment that cannot be stored. */
    this.direct = undefined;
    this.edits = 0;
    this.task = new Task();
    this.edited = () => {
      drafts.set(this.key, this.draft);
      this.edits++;
      this.planned = this.direct = this.task.problem = undefined;
    };
    this.source = new Source(signal, this.draft, this.edited, current?.name);
  }

  get body() {
    const { draft, current, source } = this;
    const { inputs, resetInputs } = typedInputs(draft, source.check.value, current);
    const own = current ? { resetInputs } : { organisation: draft.organisation, ownMachines: draft.machines === "own" || undefined };
    return { ...source.request, inputs, ...own };
  }

  /** @param {typeof call} send @param {string} route @param {string} [token] */
  async order(send, route, token) {
    const envFile = await envFileOf(this.draft);
    const own = { settings: envFile && { envFile }, token, ...rehearsalFields(this.draft, this.current) };
    return this.source.sending(() => onNewGateway(() => send("POST", route, { ...this.body, ...own })));
  }

  /**
   * Turns to a plain launch or update after a refusal that this avoids. Throws any other again.
   * @param {unknown} error
   */
  goDirect(error) {
    const problem = Problem.from(error);
    // Only a deployment carries settings, and is rehearsed.
    if (!needsDirectWay(problem) || hasEnvFile(this.draft) || isRehearsed(this.draft, this.current)) throw error;
    this.direct = new DirectChange(problem.message);
  }

  /** @returns {Promise<DeploymentPlan>} */
  async loadPlan() {
    const { draft } = this;
    // A text that was written from values has no secrets. Only an update puts them back.
    if (this.isWritten && !draft.base64 && draft.fileName === this.file.fileName && !hasEnvFile(draft)) this.direct = new DirectChange();
    if (this.direct && isRehearsed(draft, this.current)) throw new Problem({ detail: "To rehearse this, drop the assembly's own file." });
    const stored = !this.direct && await this.order(call, "deployments/plan").catch(error => this.goDirect(error));
    return stored || { plan: await this.source.sending(() => call("POST", "plan", this.body)), notes: [] };
  }

  async foresee() {
    if (this.source.opening) throw new Problem({ detail: `Wait until ${this.source.opening.name} is read.` });
    if (this.source.isEmpty) throw new Problem({ detail: "Paste, choose or drop a file first." });
    const { edits } = this;
    const { plan, notes, waitsFor } = await this.loadPlan();
    if (!plan && !waitsFor) throw new Problem({ detail: "The gateway has sent no plan. Try again." });
    const name = plan?.name ?? (this.draft.name.trim() || this.source.check.value?.name || "");
    const exists = plan ? plan.revision : rowOf(name);
    if (exists && !this.current) {
      throw new Problem({ detail: `${name} exists already. Give this one another name, or open ${name} and press Update.` });
    }
    if (!exists && this.current) throw new Problem({ detail: `${name} was destroyed meanwhile. Launch it again.` });
    const isSameFile = !this.draft.base64 && this.draft.text === this.file.text;
    if (plan && !plan.changed && isSameFile && !waitsFor) {
      const unknown = plan.unknownImages && `The look-up of ${plan.unknownImages.join(", ")} has failed. Try again later.`;
      throw new Problem({ detail: unknown ?? "This changes nothing. Edit the file or an input." });
    }
    if (edits === this.edits) this.planned = { plan, notes, waitsFor, token: newToken() };
  }

  /** @param {{plan?: Plan, token: string}} planned */
  async carryOut({ plan, token }) {
    try {
      if (plan && this.direct) return await this.changeDirectly(plan, this.direct);
      if (plan && (rowOf(plan.name)?.revision ?? 0) > (plan.revision ?? 0)) throw new Problem({ cause: { code: "changed" } });
      /** @type {Deployment | undefined} */
      const deployment = await this.order(change, "deployments", token).catch(error => this.goDirect(error));
      // An update treats counts and missing values otherwise, so the person must see its plan.
      if (!deployment) return await this.foresee();
      drafts.delete(this.key);
      lastSent = { link: deploymentLink(deployment), key: this.key, draft: this.draft };
      if (deployment.warnings?.length) tell(`Deployment ${deployment.number} of ${deployment.assembly} is queued.`, deployment);
      if (!this.signal.aborted) location.hash = deploymentLink(deployment);
    } finally {
      // After a failure the person must see a fresh plan.
      if (this.planned?.token === token) this.planned = undefined;
    }
  }

  /** @param {Plan} plan @param {DirectChange} direct */
  async changeDirectly({ name, revision = 0, warnings }, direct) {
    const { body, current } = this;
    const send = () => current
      ? change("PUT", path`assemblies/${name}`, body, versionOf({ ...current, revision }))
      : change("POST", "assemblies", body);
    const answer = await direct.afterBuilds(send, this.signal);
    drafts.delete(this.key);
    const unseen = answer.warnings.filter((/** @type {string} */ text) => !warnings.includes(text));
    const updated = answer.changed ? `${name} is updating to revision ${answer.revision}.` : `The file of ${name} is saved.`;
    tell(current ? updated : `${name} is launched.`, { warnings: unseen });
    if (!this.signal.aborted) location.hash = assemblyLink(name);
  }

  drawSettings() {
    const { draft, source, current, organisations, edited } = this;
    const check = source.check.value;
    const unnamed = check?.errors.some(error => error.element === "name") || check?.valid ? "required" : "as in the file";
    return section("Settings", h("div.sheet.padded.stack", {},
      !current && field("Name", "title", { ...bind(draft, "name", source.changed), placeholder: check?.name ?? unnamed }),
      organisations.length > 1 && choice("Organisation", "organisation", organisations, bind(draft, "organisation", edited)),
      !current && choice("Machines", "machines", [["shared", "Shared with others"], ["own", "One from a pool for each component"]],
        bind(draft, "machines", edited)),
      drawInputs(draft, check, current, edited),
      current && rehearsalBoxes(draft, current, edited),
      envFileField(draft, edited, "Its lines become settings, which later versions keep. After a failure, paste them again.")));
  }

  draw() {
    const { draft, task, planned, source, current } = this;
    const check = source.check.value;
    const onlySaves = planned && !planned.plan?.changed && !planned.waitsFor;
    const newest = current && rowOf(current.name)?.revision;
    return task.form(() => this.planned ? this.carryOut(this.planned) : this.foresee(),
      newest && newest > Number(draft.revision)
        && warning(`Revision ${newest} was made meanwhile. The plan shows what your file would undo.`),
      h("div.two", {}, source.draw(task.problem?.errors ?? []), h("div.stack", {},
        this.drawSettings(),
        h("div.stack", { "aria-live": "polite" }, planned && drawPlanned(planned)),
        this.direct?.draw(),
        task.complaint(),
        row(task.submitButton(!planned ? "Show plan" : onlySaves ? "Save file" : current ? "Update" : "Launch"),
          current ? h("a.button", { href: assemblyLink(current.name), onclick: () => drafts.delete(this.key) }, "Cancel")
            : check?.valid
              && button("Keep in catalogue…", () => askToKeep(source.upload, draft.name || check.name, draft.organisation))))));
  }
}
