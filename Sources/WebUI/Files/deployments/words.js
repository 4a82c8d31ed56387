// A deployment's state, source and steps in words.

import { span, who } from "../base/words.js";
import { state } from "../parts/layout.js";

/** @type {Values} */
export const tones = { queued: "busy", running: "busy", succeeded: "good", done: "good", failed: "bad", unknown: "warn" };
/** @type {Values} */
export const stepTitles = {
  read: "Read", build: "Build", copy: "Copy", rehearsal: "Rehearse", "rollback-test": "Test the rollback", rollout: "Roll out",
  check: "Check",
};
/** @type {Values} */
const activities = {
  read: "reading", build: "building", copy: "copying", rehearsal: "rehearsing", "rollback-test": "testing the rollback",
  rollout: "rolling out", check: "checking",
};

/** @param {Deployment} deployment */
export function stateWords({ state: name, steps, cancellation, endedAt }) {
  const activity = name === "running" ? activities[steps.at(-1)?.kind ?? ""] : undefined;
  return cancellation && !endedAt ? "being cancelled" : activity ?? name;
}

/** @param {Deployment} deployment */
export const activityWords = deployment => `is under way: ${stateWords(deployment)}`;

/** @param {Deployment} deployment */
export const drawState = deployment => state(tones[deployment.state] ?? "idle", stateWords(deployment));

/** @param {Deployment} deployment */
export function titleOf({ source: { kind, fileName, settings = [], commit } }) {
  if (commit) return commit.subject || commit.id.slice(0, 8);
  if (kind === "settings") return settings.length ? `Settings: ${settings.join(", ")}` : "Settings";
  return fileName ?? (kind === "folder" ? "A folder" : "A pasted file");
}

/**
 * The cluster itself orders the deployment of a push, so its commit names the person.
 * @param {Deployment} deployment
 */
export const authorOf = deployment => deployment.source.kind === "git" ? deployment.source.commit?.author : who(deployment);

/** @param {NonNullable<Deployment["reason"]>} reason */
export function lackWords({ missing = [] }) {
  return missing.length ? `It needs ${missing.map(each => each.name ?? `the file ${each.file}`).join(", ")}.` : undefined;
}

/** @param {Deployment} deployment */
export const timeTaken = ({ time, endedAt }) => endedAt && span(Date.parse(endedAt) - Date.parse(time));
