// The state of the cluster, from the gateway's one stream.

import { Resource } from "./resource.js";
import { follow } from "./stream.js";

/**
 * Each part (gateway, store, database, analytics) is "ok", "away" or "none".
 * @type {{overview?: Overview, parts: Values}}
 */
export const live = { parts: {} };

// An event is named after an assembly that has changed. "*" stands for any of them, and "!" for all.
const touches = new EventTarget();

/** @param {AbortSignal} signal @param {() => void} ended The gateway also ends a stream when the reader's roles change. */
export function followCluster(signal, ended) {
  signal.addEventListener("abort", () => Object.assign(live, { overview: undefined, parts: {} }));
  follow("stream", signal, {
    opened: () => delete live.parts.gateway,
    event(name, data) {
      if (name === "parts") live.parts = data;
      if (name === "change" && live.overview) apply(data, live.overview);
      if (name !== "overview") return;
      live.overview = data;
      touches.dispatchEvent(new Event("!"));
    },
    ended(problem) {
      if (problem?.isPassing) live.parts = { [problem.part ?? "gateway"]: "away" };
      else ended();
    },
  });
}

/** @param {News} news @param {Overview} old */
function apply(news, old) {
  live.overview = {
    problems: news.problems ?? old.problems,
    recent: news.recent ?? old.recent,
    assemblies: merge(old.assemblies, row => row.name, news.assemblies, news.removed),
    nodes: merge(old.nodes, node => node.record.name, news.nodes, news.removedNodes),
    activities: old.activities
      && merge(old.activities, each => `${each.organisation}/${each.assembly}`, news.activities, news.removedActivities),
  };
  const active = (news.activities ?? []).map(each => each.assembly).concat((news.removedActivities ?? []).map(key => key.split("/")[1]));
  for (const name of new Set([...news.touched, ...news.removed ?? [], ...active, "*"])) touches.dispatchEvent(new Event(name));
}

/** @template T @param {T[]} old @param {(item: T) => string} nameOf @param {T[]} changed @param {string[]} removed */
function merge(old, nameOf, changed = [], removed = []) {
  const items = new Map([...old, ...changed].map(item => [nameOf(item), item]));
  for (const name of removed) items.delete(name);
  return [...items.values()];
}

export const { compare } = new Intl.Collator("en", { numeric: true });

export const assemblies = () => live.overview?.assemblies.sort((a, b) => compare(a.name, b.name)) ?? [];
export const nodes = () => live.overview?.nodes.sort((a, b) => compare(a.record.name, b.record.name)) ?? [];

/** @param {string} name */
export const rowOf = name => live.overview?.assemblies.find(row => row.name === name);

export const activities = () => live.overview?.activities ?? [];

/** @param {string} name @param {string} organisation */
export const activityOf = (name, organisation) => activities().find(each => each.assembly === name && each.organisation === organisation);

/**
 * Finds the preview that runs under a copy's name, with the activity of its application.
 * @param {string} copy
 */
export function previewOf(copy) {
  if (!copy.includes("--")) return undefined;
  const activity = activities().find(each => each.previews?.some(preview => preview.copy === copy));
  const preview = activity?.previews?.find(each => each.copy === copy);
  return activity && preview && { activity, preview };
}

/**
 * Names a preview by its application and its pull request, such as "shop #12". Any other assembly keeps its name.
 * @param {string} name
 */
export function displayName(name) {
  const found = previewOf(name);
  return found ? `${found.activity.assembly} ${found.preview.pullRequest ? "#" : "preview "}${found.preview.key}` : name;
}

/**
 * Makes a resource that loads again when an assembly changes; "*" stands for any assembly or node.
 * @template T @param {AbortSignal} signal @param {string} assembly @param {() => Promise<T>} load
 */
export function watched(signal, assembly, load, everySeconds = 60) {
  const resource = new Resource(signal, load, everySeconds);
  for (const name of [assembly, "!"]) touches.addEventListener(name, () => resource.refresh(), { signal });
  return resource;
}
