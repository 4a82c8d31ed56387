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
  };
  for (const name of new Set([...news.touched, ...news.removed ?? [], "*"])) touches.dispatchEvent(new Event(name));
}

/** @template T @param {T[]} old @param {(item: T) => string} nameOf @param {T[]} changed @param {string[]} removed */
function merge(old, nameOf, changed = [], removed = []) {
  const items = new Map([...old, ...changed].map(item => [nameOf(item), item]));
  for (const name of removed) items.delete(name);
  return [...items.values()];
}

const { compare } = new Intl.Collator("en", { numeric: true });

export const assemblies = () => live.overview?.assemblies.sort((a, b) => compare(a.name, b.name)) ?? [];
export const nodes = () => live.overview?.nodes.sort((a, b) => compare(a.record.name, b.record.name)) ?? [];

/** @param {string} name */
export const rowOf = name => live.overview?.assemblies.find(row => row.name === name);

/**
 * Makes a resource that loads again when an assembly changes; "*" stands for any assembly or node.
 * @template T @param {AbortSignal} signal @param {string} assembly @param {() => Promise<T>} load
 */
export function watched(signal, assembly, load, everySeconds = 60) {
  const resource = new Resource(signal, load, everySeconds);
  for (const name of [assembly, "!"]) touches.addEventListener(name, () => resource.refresh(), { signal });
  return resource;
}
