// Gives a place in a YAML text a value of its own, so that an edit there reaches no other place. The text keeps its meaning.
//
//   a value that `<<` merges in    is copied to the place
//   an alias                       becomes `<<: *NAME` if it stands for a mapping, and otherwise a copy
//   an anchor that others use      moves, with a copy of its value, to a new top-level entry `x-NAME`

import { newLine, separator, spliced, withAdded, withRemoved, withReplaced } from "./entries.js";
import { read, refuse, valuesIn } from "./syntax.js";

/** @typedef {import("./syntax.js").Value} Value @typedef {import("./syntax.js").Entry} Entry */

/** Ends the work on a text that is misread. */
const mostSteps = 200;

/**
 * Of two items of a list with one name, the later one counts.
 * @param {Value} parent @param {string} key
 */
export const ownEntry = (parent, key) => parent.entries.filter(entry => entry.key === key).at(-1);

/**
 * Returns the entries that `<<` offers to a mapping. Of two with one key, the earlier one counts.
 * @param {Value} map @returns {Entry[]}
 */
export function mergedEntries(map) {
  const merge = map.kind === "map" ? ownEntry(map, "<<")?.value : undefined;
  if (!merge) return [];
  const named = merge.target ?? merge;
  const sources = named.kind === "list" ? named.entries.map(({ value }) => value.target ?? value) : [named];
  return sources.flatMap(allEntries).filter((entry, index, all) => all.findIndex(({ key }) => key === entry.key) === index);
}

/**
 * Returns a collection's own entries, and the merged ones that they do not override.
 * @param {Value} parent @returns {Entry[]}
 */
export const allEntries = parent =>
  [...parent.entries.filter(({ key }) => key !== "<<"), ...mergedEntries(parent).filter(({ key }) => !ownEntry(parent, key))];

/**
 * Returns a value's text without the anchors in it.
 * @param {string} text @param {Value} value
 */
function withoutAnchors(text, value) {
  let result = text.slice(value.from, value.end);
  for (const { anchor } of valuesIn(value).reverse()) {
    if (!anchor) continue;
    const before = result.slice(0, anchor.at - value.from);
    const after = result.slice(before.length + 1 + anchor.name.length);
    result = after.startsWith(" ") ? before + after.replace(/^ +/, "") : before.replace(/ +$/, "") + after;
  }
  return result;
}

/**
 * Writes a value of a block for a place in brackets.
 * @param {string} text @param {Value} value @returns {string}
 */
function inBrackets(text, value) {
  if (value.isFlow) return withoutAnchors(text, value).trim();
  const tag = value.tag ? `${value.tag} ` : "";
  const entries = value.entries.map(entry => (entry.name && `${entry.name}: `) + inBrackets(text, entry.value)).join(", ");
  if (entries) return tag + (value.kind === "map" ? `{${entries}}` : `[${entries}]`);
  const written = text.slice(value.start, value.end);
  if (/^["']/.test(written)) return tag + written;
  if (/^[|>]|\n\s*\n/.test(written)) refuse();
  const line = written.replace(/\s*\n\s*/g, " ");
  return tag + (/[,[\]{}:?]/.test(line) ? JSON.stringify(line) : line || "null");
}

/**
 * Indents a value's text for an entry of `parent`.
 * @param {string} written @param {Value} value @param {Value} parent
 */
function indented(written, value, parent) {
  const shift = (parent.isFlow ? parent.outerIndent : parent.indent) - value.outerIndent;
  const shifted = written.replace(/\n( *)(?=.)/g, (_, spaces) => "\n" + " ".repeat(Math.max(0, spaces.length + shift)));
  return /^\s|^$/.test(shifted) ? shifted : ` ${shifted}`;
}

/**
 * Writes an entry for `parent` with a copy of a value.
 * @param {string} text @param {string} name @param {Value} value @param {Value} parent
 */
const copy = (text, name, value, parent) =>
  `${name}:${indented(parent.isFlow ? inBrackets(text, value) : withoutAnchors(text, value), value, parent)}`;

/**
 * Writes a merged entry as one of `parent`.
 * @param {string} text @param {Entry} entry @param {Value} parent
 */
const adopted = (text, { name, value }, parent) => value.anchor ? `${name}: *${value.anchor.name}` : copy(text, name, value, parent);

/** @param {Value} top @param {Value} value */
const isUsed = (top, value) => value.anchor !== undefined && valuesIn(top).some(({ target }) => target === value);

/**
 * Moves a value's anchors to a copy of it at the top level.
 * @param {string} text @param {Value} top @param {Value} value @returns {string}
 */
function withAnchorMoved(text, top, value) {
  const section = top.entries.filter(({ start }) => start <= value.from).at(-1) ?? refuse();
  // An anchor must come before its aliases, so the anchors that the copy needs move first.
  const needed = valuesIn(value).find(({ target }) => target && target.from > section.start && target.from < value.from)?.target;
  if (needed) return withAnchorMoved(text, top, needed);
  const stem = `x-${value.anchor?.name}`;
  let name = stem;
  for (let number = 2; name === "x-megam" || allEntries(top).some(({ key }) => key === name); number++) name = `${stem}-${number}`;
  const entry = `${name}:${indented(text.slice(value.from, value.end), value, top)}${separator(text, top)}`;
  return spliced(spliced(text, value.from, value.end, withoutAnchors(text, value)), section.start, section.start, entry);
}

/**
 * Renames an anchor whose name is taken, because a copy of its alias could mean the other one.
 * @param {string} text @param {Value} top
 */
function withAnchorRenamed(text, top) {
  const values = valuesIn(top);
  const names = values.map(({ anchor }) => anchor?.name);
  const second = values.find(({ anchor }, index) => anchor && names.indexOf(anchor.name) < index);
  if (!second?.anchor) return undefined;
  const { name, at } = second.anchor;
  let number = 2;
  while (names.includes(`${name}-${number}`)) number++;
  const ends = [at + 1 + name.length, ...values.filter(({ target }) => target === second).map(({ end }) => end)];
  return ends.reduceRight((result, end) => spliced(result, end, end, `-${number}`), text);
}

/**
 * Replaces `<<` by the entries that it merges in.
 * @param {string} text @param {Value} top @param {Value} map
 */
function withMergeWrittenOut(text, top, map) {
  const merge = ownEntry(map, "<<") ?? refuse();
  const anchored = valuesIn(merge.value).find(({ anchor }) => anchor);
  if (anchored) return withAnchorMoved(text, top, anchored);
  const entries = mergedEntries(map).filter(({ key }) => !ownEntry(map, key)).map(entry => adopted(text, entry, map));
  return entries.length > 0 ? withReplaced(text, map, merge, entries.join(separator(text, map))) : withRemoved(text, map, merge);
}

/**
 * Takes one step of `unshared`. Returns nothing if none is left.
 * @param {string} text @param {Value} top @param {string[]} keys @param {string} key @param {boolean} isRemoval
 */
function step(text, top, keys, key, isRemoval) {
  let parent = top;
  for (const outer of keys) {
    const entry = ownEntry(parent, outer);
    if (!entry) {
      const merged = mergedEntries(parent).find(each => each.key === outer);
      return merged && withAdded(text, parent, adopted(text, merged, parent));
    }
    const { name, value } = entry;
    if (isUsed(top, value)) return withAnchorMoved(text, top, value);
    if (value.target?.kind === "map") {
      const merge = `<<: ${text.slice(value.start, value.end)}`;
      return withReplaced(text, parent, entry, name + (parent.isFlow ? `: {${merge}}` : `:${newLine(text, parent.indent + 2)}${merge}`));
    }
    if (value.target) return withReplaced(text, parent, entry, copy(text, name, value.target, parent));
    parent = value;
  }
  if (isRemoval && mergedEntries(parent).some(each => each.key === key)) return withMergeWrittenOut(text, top, parent);
  const used = parent.entries.filter(each => each.key === key).flatMap(each => valuesIn(each.value)).find(each => isUsed(top, each));
  return used && withAnchorMoved(text, top, used);
}

/**
 * Returns a text of the same meaning, in which `key` can be set or removed in the collection that `keys` lead to.
 * @param {string} text @param {string[]} keys @param {string} key @param {boolean} isRemoval
 */
export function unshared(text, keys, key, isRemoval) {
  for (let count = 0; count < mostSteps; count++) {
    const top = read(text);
    const next = step(text, top, keys, key, isRemoval);
    if (next === undefined) return text;
    text = withAnchorRenamed(text, top) ?? next;
  }
  return refuse();
}
