// Commits and sources in words.

import { state } from "../parts/layout.js";

/** @param {GitCommit} commit */
export function commitWords({ id, ref, subject }) {
  return `${id.slice(0, 8)} of ${ref.replace(/^refs\/(heads|tags)\//, "")}${subject ? `: ${subject}` : ""}`;
}

/** @param {GitSource} source */
export const followedWords = ({ branch, tags }) => tags ? `the tags ${tags}` : branch ? `the branch ${branch}` : "the default branch";

/**
 * Describes the present revision, unless it has the last commit.
 * @param {GitDetail} detail
 */
export function otherRevisionWords({ revision, revisionCommit, hasHead }) {
  if (!revision || hasHead) return undefined;
  return `Live now is ${revisionCommit ? `another commit, ${commitWords(revisionCommit)}` : "an upload"} (revision ${revision})`;
}

/** @param {GitDetail} detail */
export function drawSourceState({ source, fault, forgeFault, isDeployed, outcome, revision, hasHead }) {
  if (source.removedAt) return state("busy", "being disconnected");
  if (fault) return state("bad", "cannot be read");
  if (!isDeployed || !outcome) return state("busy", "waiting for a deployment");
  if (outcome === "queued" || outcome === "running") return state("busy", "being deployed");
  if (outcome === "failed") return state("bad", "the deployment has failed");
  if (outcome !== "succeeded" && outcome !== "stored") return state("warn", `the deployment has ended: ${outcome}`);
  if (!hasHead) return state("warn", revision ? "replaced by another revision" : "not launched");
  return forgeFault ? state("warn", "the forge's API fails") : state("good", "deployed");
}
