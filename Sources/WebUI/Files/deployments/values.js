// The form for the values that a commit lacks. The cluster deploys the commit again when they are set.

import { assemblyLink } from "../base/address.js";
import { Problem, change, newToken, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { activityOf, previewOf } from "../base/live.js";
import { may } from "../base/session.js";
import { gitLink } from "../git/calls.js";
import { tell } from "../parts/dialog.js";
import { Task, bind, checkbox, labelled } from "../parts/forms.js";
import { aside, row } from "../parts/layout.js";
import { envFileField, envFileOf } from "../variables/env-file.js";

/**
 * Whether new values lead to another attempt. They do not once a later commit has taken its place.
 * @param {Deployment} deployment
 */
export function takesValues({ organisation, assembly, number, state, source, reason }) {
  const activity = activityOf(assembly, organisation);
  const last = source.preview ? previewOf(assembly)?.preview.deployment : activity?.repository && activity.deployment?.number;
  const mayLackValues = Boolean(reason?.missing?.length) || reason?.kind === "build-failed";
  return state === "failed" && source.kind === "git" && mayLackValues && last === number && may("operator", organisation);
}

export class ValueForm {
  constructor() {
    this.task = new Task();
    /** @type {Values} */
    this.values = {};
    /** @type {Map<string, Values>} The draft of each env_file. The empty path stands for .env. */
    this.files = new Map();
  }

  /** @param {string} file */
  draftOf(file) {
    const draft = this.files.get(file) ?? { envText: "" };
    this.files.set(file, draft);
    return draft;
  }

  /** @param {Deployment} deployment @param {boolean} areSecret */
  async submit(deployment, areSecret) {
    const { organisation, assembly, number } = deployment;
    const isSecret = areSecret || undefined;
    const set = Object.entries(this.values).filter(([, value]) => value).map(([name, value]) => ({ name, value, isSecret }));
    /** @type {object[]} A change takes one file. */
    const steps = [];
    for (const [file, draft] of this.files) {
      const lines = await envFileOf(draft);
      if (lines) steps.push({ envFile: { ...lines, file: file || undefined, isSecret } });
    }
    if (set.length) steps.push({ ...steps.pop(), set });
    if (!steps.length) throw new Problem({ detail: "Give a value first." });
    const original = previewOf(assembly)?.activity.assembly;
    // The preview may have ended meanwhile, and its values must never become production's.
    if (deployment.source.preview && !original) throw new Problem({ detail: "This preview has been removed." });
    for (const changes of steps) {
      await (original ? change("PATCH", path`assemblies/${original}/previews`, { variables: changes })
        : change("POST", path`settings/${assembly}`, { changes, organisation, token: newToken() }));
    }
    if (original) tell("The values are set for all previews. This one is deployed again.");
    location.hash = original ? assemblyLink(original) : gitLink(deployment, number);
  }

  /** @param {Deployment} deployment */
  draw(deployment) {
    const { task, values } = this;
    const missing = deployment.reason?.missing ?? [];
    const names = missing.flatMap(each => each.name ?? []);
    const hasPastedValues = this.draftOf("").envText || this.draftOf("").envBase64;
    const pasted = envFileField(this.draftOf(""), () => {}, "One NAME=value on each line.");
    const form = task.form(({ secret }) => this.submit(deployment, Boolean(secret)),
      names.map(name => labelled(name, h("textarea", {
        rows: 1, required: !hasPastedValues, autocomplete: "off", spellcheck: "false", ...bind(values, name),
      }))),
      missing.map(({ file }) => file && h("div.stack", { key: file },
        envFileField(this.draftOf(file), () => {}, "The lines of this file. Only the services that name it get them.", file))),
      missing.length ? h("details", {}, h("summary", {}, "Paste a whole .env file"), h("div.stack", {}, pasted)) : pasted,
      checkbox("Keep all of them secret", "secret"),
      aside(deployment.source.preview ? "These are for all previews, and whoever can push a branch can read them. Use none of production."
        : "They stay for later pushes.", " A name such as PASSWORD or TOKEN is always kept secret."),
      task.complaint(), row(task.submitButton("Save and deploy")));
    return missing.length
      ? h("section.sheet.padded.values-form", { "aria-label": "Values" }, h("h2", {}, "The project needs these values"), form)
      : h("details", {}, h("summary", {}, "Does the build lack a value?"), h("div.stack.sheet.padded.values-form", {}, form));
  }
}
