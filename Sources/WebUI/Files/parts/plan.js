// The plan of a launch or an update.

import { h } from "../base/draw.js";
import { plain, shortName } from "../base/words.js";
import { drawChanges } from "./changes.js";
import { aside, section, state, table, warning } from "./layout.js";
import { sentence } from "./sentences.js";

/** @param {Step} step */
function fate({ action, from = "no node", to = from }) {
  /** @type {Record<string, string[]>} */
  const fates = {
    keep: ["idle", `stays as it is on ${from}`],
    add: ["good", to === from ? "starts when the new machines have joined" : `starts on ${to}`],
    "replace-beside": ["busy", `starts on ${to}, then stops on ${from}`],
    "replace-in-place": ["warn", `stops, then starts again on ${to}`],
    move: ["busy", `moves from ${from} to ${to}`],
    remove: ["warn", `ends on ${from}`],
    blocked: ["bad", "finds no node"],
  };
  const [tone, text] = fates[action] ?? ["idle", action];
  return state(tone, text);
}

/** @param {SettingNote[]} notes */
export function drawNotes(notes) {
  return notes.length > 0
    && h("ul.notes.sheet.padded", { "aria-label": "Settings" }, notes.map(note => h("li", {}, sentence(note.text))));
}

/**
 * Behind an open deployment, a plan may be missing or show no change, and the new deployment may still have an effect.
 * @param {DeploymentPlan} planned
 */
export function drawQueuedPlan({ plan, notes, waitsFor }) {
  return [
    warning(`Deployment ${waitsFor} comes first, so the effect of this one is not certain yet.`),
    plan?.changed ? drawPlan(plan, notes) : drawNotes(notes),
  ];
}

/** @param {Plan} plan @param {SettingNote[]} notes */
export function drawPlan(plan, notes = []) {
  return section("What will happen", [
    plan.warnings.map(warning),
    (plan.builds ?? []).map(name => h("p", {}, `The image of ${name} will be built first.`)),
    drawNotes(notes),
    plan.changes.length > 0 && h("div.sheet.padded", {}, drawChanges(plan.changes)),
    table(plan.instances, step => step.instance, {
      "Instance.name": step => shortName(step.instance),
      Plan: step => [fate(step), step.reason && aside(plain(step.reason, plan.name))],
    }),
    table(plan.machines ?? [], machine => machine.name ?? "new", {
      "New machine": machine => machine.name ?? "to be made",
      Pool: machine => machine.pool,
      Size: machine => [machine.size, machine.zone && ` in ${machine.zone}`],
    }),
    aside("These nodes are the likely ones; the engine decides when it acts."),
  ]);
}

/** @param {DeploymentPlan} planned */
export function drawPlanned(planned) {
  const { plan, notes, waitsFor } = planned;
  if (waitsFor) return drawQueuedPlan(planned);
  if (plan?.changed) return drawPlan(plan, notes);
  return [aside("Only the file's text changes. Everything runs on as it is."), drawNotes(notes)];
}
