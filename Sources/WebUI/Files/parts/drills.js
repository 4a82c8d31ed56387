// The result of a drill, in the words of megam status.

import { ago, count } from "../base/words.js";
import { state } from "./layout.js";

/** @type {Values} */
const openings = { restored: "restored, not checked", failed: "failed", "no-room": "no room", skipped: "skipped", cancelled: "cancelled" };
/** @type {Values} */
const tones = { checked: "good", failed: "bad", cancelled: "idle" };

/** @param {TrialSummary} summary */
function took({ startedAt, endedAt }) {
  const seconds = Math.max(1, Math.round((Date.parse(endedAt) - Date.parse(startedAt)) / 1000));
  return seconds < 120 ? count(seconds, "second") : count(Math.floor(seconds / 60), "minute");
}

/** @param {TrialSummary} summary */
function drillWords(summary) {
  const { outcome, problem, endedAt } = summary;
  if (outcome === "checked") return `restored and checked ${ago(endedAt)}, in ${took(summary)}`;
  if (problem?.kind === "not-copyable") return `not copied: ${problem.text}`;
  return `${openings[outcome] ?? "ended"} ${ago(endedAt)}${problem ? `: ${problem.text}` : ""}`;
}

/**
 * Returns a line for the last result. A drill that restored nothing does not hide the verdict before it.
 * @param {Drill} drill @param {string} prefix Names its subject.
 * @returns {Content[]}
 */
export function drillLines({ last, verdict, obstacle, isRunning }, prefix = "") {
  const results = [verdict, last?.endedAt === verdict?.endedAt || obstacle ? undefined : last];
  const lines = results.flatMap(each => each ? [state(tones[each.outcome] ?? "warn", prefix + drillWords(each))] : []);
  if (obstacle) lines.push(state("warn", `${prefix}not copied: ${obstacle.text}`));
  if (isRunning) lines.push(state("busy", `${prefix}a drill is running`));
  return lines.length ? lines : [state("idle", `${prefix}no drill yet`)];
}
