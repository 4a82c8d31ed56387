// Changes one entry of a YAML text, and leaves its other values, its comments and its layout as they are.
// The gateway reads the result, and a person sees its plan before it counts.

import { allEntries, mergedEntries, ownEntry, unshared } from "./anchors.js";
import { withAdded, withRemoved, withReplaced } from "./entries.js";
import { read, refuse, unquoted } from "./syntax.js";

/** @typedef {import("./syntax.js").Value} Value */

/** @param {Value | undefined} parent @param {string} key */
const entryOf = (parent, key) => parent && allEntries(parent).filter(each => each.key === key).at(-1);

/**
 * Returns the mapping or list that `keys` lead to, through aliases and merges. Returns nothing if there is no value.
 * @param {string} text @param {string[]} keys
 */
function collectionAt(text, keys) {
  let found = read(text);
  for (const key of keys) {
    const value = entryOf(found, key)?.value;
    if (!value) return undefined;
    found = value.target ?? value;
  }
  if (found.kind !== "scalar") return found;
  return /^(null|Null|NULL|~)?$/.test(text.slice(found.start, found.end)) ? undefined : refuse();
}

/** @param {string} text @param {string[]} keys */
export function keysAt(text, keys) {
  const parent = collectionAt(text, keys);
  return parent ? allEntries(parent).map(({ key }) => key) : [];
}

/**
 * Returns a value as it is written, without its quotes.
 * @param {string} text @param {string[]} keys @param {string} key
 */
export function writtenAt(text, keys, key) {
  const entry = entryOf(collectionAt(text, keys), key);
  if (!entry) return undefined;
  const { start, end } = entry.value.target ?? entry.value;
  const value = unquoted(text.slice(start, end));
  return entry.name ? value : value.slice(key.length + 1);
}

/**
 * Returns whether an anchor shares an entry with another place.
 * @param {string} text @param {string[]} keys @param {string} key
 */
export function isShared(text, keys, key) {
  const parent = collectionAt(text, keys);
  const entry = parent && ownEntry(parent, key);
  return !entry || entry.value.kind === "alias" || unshared(text, keys, key, false) !== text;
}

/**
 * Sets `key` in the mapping that `keys` lead to, and makes the mappings that are missing.
 * @param {string} original @param {string[]} keys @param {string} key @param {string | Record<string, any>} value @returns {string}
 */
export function withEntry(original, keys, key, value) {
  if (!collectionAt(original, keys)) return withEntry(original, keys.slice(0, -1), keys.at(-1) ?? refuse(), { [key]: value });
  const text = unshared(original, keys, key, false);
  const parent = collectionAt(text, keys) ?? refuse();
  const isList = parent.kind === "list";
  const isJSON = /^\s*\{\s*"/.test(text);
  const name = (/** @type {string} */ word) => isJSON || !/^[A-Za-z_][\w-]*$/.test(word) ? JSON.stringify(word) : word;
  /** @type {(part: string | Record<string, any>) => string} */
  const flow = part => typeof part === "string" ? JSON.stringify(part)
    : `{${Object.entries(part).map(([inner, content]) => `${name(inner)}: ${flow(content)}`).join(", ")}}`;
  if (isList && typeof value !== "string") refuse();
  const written = isList ? `${parent.isFlow ? "" : "- "}${flow(`${key}=${value}`)}` : `${name(key)}: ${flow(value)}`;
  const entry = ownEntry(parent, key);
  return entry ? withReplaced(text, parent, entry, written) : withAdded(text, parent, written);
}

/**
 * Removes `key`. If it is the only one, its mapping goes too, unless that has at most `keptDepth` keys before it.
 * @param {string} original @param {string[]} keys @param {string} key @param {number} keptDepth @returns {string}
 */
export function withoutEntry(original, keys, key, keptDepth) {
  const text = unshared(original, keys, key, true);
  const parent = collectionAt(text, keys) ?? refuse();
  const entry = ownEntry(parent, key) ?? refuse();
  if (parent.entries.length === 1 && keys.length > keptDepth) {
    const outerKeys = keys.slice(0, -1);
    const ownKey = keys[keys.length - 1];
    // An empty mapping must stay where a merged one would take its place.
    const overrides = mergedEntries(collectionAt(text, outerKeys) ?? refuse()).some(each => each.key === ownKey);
    return overrides ? withEntry(text, outerKeys, ownKey, {}) : withoutEntry(text, outerKeys, ownKey, keptDepth);
  }
  const result = withRemoved(text, parent, entry);
  const isRepeated = parent.entries.some(each => each !== entry && each.key === key);
  return isRepeated ? withoutEntry(result, keys, key, keptDepth) : result;
}
