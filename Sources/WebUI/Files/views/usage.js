// A node's real use of cores, memory and disk, beside its instances' reservations.

import { get } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { bytes, count, figure } from "../base/words.js";
import { aside } from "../parts/layout.js";

/** @param {number} share @param {string} text */
const gauge = (share, text) => [h("meter", { value: Math.min(1, share || 0), "aria-hidden": true }), aside(text)];

/** @param {Machine} node */
export const reservedCores = ({ used, record: { capacity } }, ending = " reserved") => gauge(used.millicores / capacity.millicores,
  `${figure(used.millicores / 1000)} of ${count(capacity.millicores / 1000, "core")}${ending}`);

/** @param {Machine} node */
const reservedMemory = ({ used, record: { capacity } }) =>
  gauge(used.memoryBytes / capacity.memoryBytes, `${bytes(used.memoryBytes)} of ${bytes(capacity.memoryBytes)} reserved`);

/**
 * Follows the figures of the whole machines, and returns how to draw each.
 * @param {AbortSignal} signal
 */
export function nodeUsage(signal) {
  /** @type {Loaded<Map<string, Record<string, number | undefined> | undefined>>} */
  const top = new Resource(signal, async () => {
    /** @type {List<{node: string, metrics?: Record<string, number>}>} */
    const { items } = await get("top");
    return new Map(items.map(line => [line.node, line.metrics]));
  }, 5);
  /**
   * Old figures would pass for present ones, so there are none during an outage.
   * @param {Machine} node @returns {Record<string, number | undefined>}
   */
  const metricsOf = node => node.up && !top.problem && top.value?.get(node.record.name) || {};
  const unknown = aside("use unknown");
  /** @param {Machine} node @param {string} usedName @param {string} freeName */
  const space = (node, usedName, freeName) => {
    const { [usedName]: used, [freeName]: free } = metricsOf(node);
    if (free === undefined) return unknown;
    // An agent of release 0.4 tells only the free space of its disk.
    if (used === undefined) return aside(`${bytes(free)} free`);
    return gauge(used / (used + free), `${bytes(used)} of ${bytes(used + free)} in use`);
  };
  /** @param {Machine} node */
  const busyCores = node => {
    const { cpu } = metricsOf(node);
    if (cpu === undefined) return unknown;
    return gauge(cpu * 1000 / node.record.capacity.millicores, `${count(Math.round(cpu * 100) / 100, "core")} in use`);
  };
  return {
    cores: (/** @type {Machine} */ node) => [busyCores(node), reservedCores(node)],
    memory: (/** @type {Machine} */ node) => [space(node, "memory", "memory-free"), reservedMemory(node)],
    disk: (/** @type {Machine} */ node) => space(node, "disk-used", "disk-free"),
  };
}
