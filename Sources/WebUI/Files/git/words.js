// Commits and sources in words.

import { h } from "../base/draw.js";
import { state, webLink } from "../parts/layout.js";

/** @param {GitCommit} commit */
const branchOf = ({ ref, branch }) => branch ?? ref.replace(/^refs\/(heads|tags)\//, "");

/** @param {GitCommit} commit */
export const commitWords = commit => `${commit.id.slice(0, 8)} of ${branchOf(commit)}${commit.subject ? `: ${commit.subject}` : ""}`;

/**
 * The commit's first digits and its branch. They lead to the forge if the application follows a repository there.
 * @param {GitCommit} commit @param {Activity} [activity]
 */
export function commitLabel(commit, activity) {
  const [digits, prefix] = [h("code", {}, commit.id.slice(0, 8)), activity?.repository?.commitLinkPrefix];
  return [prefix ? webLink(prefix + commit.id, digits) : digits, ` of ${branchOf(commit)}`];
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
