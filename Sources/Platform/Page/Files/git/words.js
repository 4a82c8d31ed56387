// Commits and sources in words.

import { state } from "../parts/layout.js";

/** @param {GitCommit} commit */
export function commitWords({ id, ref, subject }) {
  return `${id.slice(0, 8)} of ${ref.replace(/^refs\/(heads|tags)\//, "")}${subject ? `: ${subject}` : ""}`;
}

/** @param {GitSource} source */
export const followedWords = ({ branch, tags }) => tags ? `the tags ${tags}` : branch ? `the branch ${branch}` : "the default branch";

/** @param {GitDetail} detail */
export function drawSourceState({ source, fault, forgeFault }) {
  if (source.removedAt) return state("busy", "being disconnected");
  if (fault) return state("bad", "cannot be read");
  return forgeFault ? state("warn", "the forge's API fails") : state("good", "followed");
}
