// The scheduled jobs of an assembly, and their latest runs.

import { assemblyLink } from "../base/address.js";
import { get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { watched } from "../base/live.js";
import { plain, span, when } from "../base/words.js";
import { report } from "../parts/dialog.js";
import { rowButton } from "../parts/forms.js";
import { aside, help, link, loaded, nodeLink, row, section, state, table, warning } from "../parts/layout.js";
import { mayChange, order } from "./actions.js";

/**
 * @typedef {{due: string, lastDue?: string, state: string, isManual?: boolean, node?: string, startedAt?: string, endedAt?: string,
 *   code?: number, signal?: number}} JobRun
 * @typedef {{component: string, schedule: {cron: string, timeZone?: string}, paused: boolean, next?: string, reason?: string,
 *   runs: JobRun[]}} Job
 */

/** @type {Values} */
const tones = { waiting: "busy", running: "busy", succeeded: "good", failed: "bad", "timed-out": "bad", lost: "bad", missed: "warn" };

/** @param {Assembly} assembly @param {Job} job */
function drawJob(assembly, { component, schedule, paused, next, reason, runs }) {
  const scale = (/** @type {number} */ count) =>
    report(order(assembly, "scale", { counts: { [component]: count } }), `${component} is ${count ? "resumed" : "paused"}.`);
  const runNow = () => report(order(assembly, "start", { again: [component] }), `${component} runs now.`);
  const buttons = assembly.specification.components.some(each => each.name === component && each.count > 0)
    ? [rowButton("Run now", component, runNow), rowButton("Pause", component, () => scale(0))]
    : rowButton("Resume", component, () => scale(1));
  return section(component, [
    h("p", {}, h("code", {}, schedule.cron), ` in ${schedule.timeZone ?? "UTC"} · `,
      paused ? state("idle", "paused") : next ? `next run ${when(next)}` : "waits for the engine"),
    reason && warning(plain(reason, assembly.name)),
    table([...runs].reverse(), run => `${run.due} ${run.isManual}`, {
      Due: run => [when(run.due), run.lastDue && ` to ${when(run.lastDue)}`, run.isManual && aside("started by a person")],
      Outcome: run => [
        state(tones[run.state] ?? "idle", run.state.replace("-", " ")),
        run.signal ? aside(`signal ${run.signal}`) : run.code ? aside(`exit code ${run.code}`) : null,
      ],
      "Node.wide": run => nodeLink(run.node),
      "Took.number": ({ startedAt, endedAt }) => startedAt && endedAt ? span(Date.parse(endedAt) - Date.parse(startedAt)) : "–",
    }, "It has not run yet."),
  ], row(link(assemblyLink(assembly.name, "log", { instance: component }), "Its log"),
    mayChange(assembly) && assembly.wanted?.state !== "stopped" && buttons));
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function schedulesTab({ signal, name }) {
  /** @type {Loaded<List<Job>>} */
  const jobs = watched(signal, name, () => get(path`assemblies/${name}/schedules`));
  return assembly => [
    loaded(jobs, "the schedules", list => list.items.map(job => drawJob(assembly, job))),
    aside("Times are in your own zone. ", help("schedules", "", "About schedules")),
  ];
}
