// A deployment's state, source and steps in words.

import { span } from "../base/words.js";
import { commitWords } from "../git/words.js";
import { state } from "../parts/layout.js";

/** @type {Values} */
const tones = { queued: "busy", running: "busy", succeeded: "good", done: "good", failed: "bad", unknown: "warn" };
/** @type {Values} */
const stepTitles = {
  read: "Read", build: "Build", copy: "Copy", rehearsal: "Rehearse", "rollback-test": "Test the rollback", rollout: "Roll out",
  check: "Check",
};
/** @type {Values} */
const activities = {
  read: "reading", build: "building", copy: "copying", rehearsal: "rehearsing", "rollback-test": "testing the rollback",
  rollout: "rolling out", check: "checking",
};

/** @param {Deployment} deployment */
export function drawState({ state: name, steps, cancellation, endedAt }) {
  const activity = name === "running" ? activities[steps.at(-1)?.kind ?? ""] : undefined;
  return state(tones[name] ?? "idle", cancellation && !endedAt ? "being cancelled" : activity ?? name);
}

/** @param {DeploymentStep} step */
export function drawStep({ kind, state: name, startedAt, endedAt }) {
  const took = endedAt ? `, ${span(Date.parse(endedAt) - Date.parse(startedAt))}` : "";
  return state(tones[name] ?? "idle", `${stepTitles[kind] ?? kind}: ${name}${took}`);
}

/** @param {Deployment} deployment */
export function sourceOf({ source: { kind, fileName, settings = [], commit, preview } }) {
  if (preview) return `preview ${preview}${commit ? `, ${commitWords(commit)}` : ""}`;
  if (commit) return commitWords(commit);
  if (kind === "settings") return settings.length ? `settings: ${settings.join(", ")}` : "settings";
  return kind === "folder" ? `megam deploy${fileName ? ` of ${fileName}` : ""}` : fileName ?? "a pasted file";
}

/** @param {Deployment} deployment */
export const timeTaken = ({ time, endedAt }) => endedAt && span(Date.parse(endedAt) - Date.parse(time));
