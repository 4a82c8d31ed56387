// The workflows of a TOSCA template, and their last run.

import { change, get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { when, who } from "../base/words.js";
import { ask, report, tell } from "../parts/dialog.js";
import { button, field, rowButton } from "../parts/forms.js";
import { aside, loaded, section, state, table } from "../parts/layout.js";
import { mayChange, versionOf } from "./actions.js";

/**
 * @typedef {{name: string, type?: string, description?: string, required: boolean, secret: boolean, default?: string}} Parameter
 * @typedef {{name: string, description?: string, parameters: Parameter[], refusal?: string}} Workflow
 * @typedef {{step: string, activity: string, instance: string, state: string, reason?: string}} Activity
 * @typedef {{number: number, workflow: string, by?: string, verified?: boolean, time: string, state: string, reason?: string,
 *   activities: Activity[]}} WorkflowRun
 */

/** @type {Record<string, string>} */
const tones = { running: "busy", succeeded: "good", failed: "bad", interrupted: "warn", cancelled: "warn" };

/** @param {string} word */
const shown = word => state(tones[word] ?? "idle", word.replace("-", " "));

/** @param {Assembly} assembly @param {Workflow} workflow */
function askRun(assembly, { name, description, parameters }) {
  ask({
    title: `Run ${name}?`,
    body: () => [
      h("p", {}, description ?? "Its steps run on the hosts of the assembly."),
      parameters.map(each => field(each.name, `input:${each.name}`,
        { required: each.required, type: each.secret ? "password" : "text", placeholder: each.default, autocomplete: "off" },
        each.description ?? each.type)),
    ],
    verb: "Run",
    async submit(values) {
      const given = Object.entries(values).filter(([, value]) => value !== "").map(([key, value]) => [key.slice("input:".length), value]);
      const body = { inputs: Object.fromEntries(given) };
      await change("POST", path`assemblies/${assembly.name}/workflows/${name}/run`, body, versionOf(assembly));
      tell(`${name} has started.`);
    },
  });
}

/** @param {Assembly} assembly @param {WorkflowRun} run */
function lastRun(assembly, run) {
  const cancel = () => report(change("POST", path`assemblies/${assembly.name}/workflows/${run.workflow}/cancel`), "The run is cancelled.");
  return section(`Run ${run.number}: ${run.workflow}`, [
    h("p", {}, shown(run.state), ` · started ${when(run.time)}`, run.by && ` by ${who(run)}`, run.reason && aside(run.reason)),
    table(run.activities, each => run.activities.indexOf(each), {
      Step: each => [each.step, aside(each.activity)],
      Instance: each => each.instance,
      State: each => [shown(each.state), each.reason && aside(each.reason)],
    }),
  ], run.state === "running" && mayChange(assembly) && button("Cancel run", cancel, { class: "slim" }));
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function workflowsTab({ signal, name }) {
  /** @type {Loaded<{workflows: Workflow[], run?: WorkflowRun}>} */
  const list = new Resource(signal, () => get(path`assemblies/${name}/workflows`), 2);
  return assembly => loaded(list, "the workflows", ({ workflows, run }) => [
    section("Workflows", table(workflows, each => each.name, {
      Workflow: each => [each.name, each.description && aside(each.description), each.refusal && aside(`It cannot run: ${each.refusal}`)],
      ".actions": each => mayChange(assembly) && !each.refusal && rowButton("Run…", each.name, () => askRun(assembly, each)),
    }, "No workflows. A TOSCA template can define them.")),
    run && lastRun(assembly, run),
  ]);
}
