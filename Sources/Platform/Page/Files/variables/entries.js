// Adds, replaces and removes the text of one entry of a YAML collection, in that collection's style.

import { past } from "./syntax.js";

/** @typedef {import("./syntax.js").Value} Value @typedef {import("./syntax.js").Entry} Entry */

/** @param {string} text @param {number} from @param {number} until @param {string} put */
export const spliced = (text, from, until, put) => text.slice(0, from) + put + text.slice(until);

/** @param {string} text @param {number} indent */
export const newLine = (text, indent) => (text.includes("\r\n") ? "\r\n" : "\n") + " ".repeat(indent);

/**
 * Returns the text between two entries.
 * @param {string} text @param {Value} parent
 */
export const separator = (text, parent) => parent.isFlow ? ", " : newLine(text, parent.indent);

/** @param {string} text @param {Value} parent @param {string} entry */
export function withAdded(text, parent, entry) {
  const last = parent.entries.at(-1)?.value.end;
  if (last === undefined) return spliced(text, parent.start + 1, parent.start + 1, entry);
  const at = parent.isFlow ? last : past(/.*/y, text, last);
  return spliced(text, at, at, separator(text, parent) + entry);
}

/**
 * Replaces an entry. Its comment goes above a replacement of several lines, where it cannot become part of a value.
 * @param {string} text @param {Value} parent @param {Entry} entry @param {string} put
 */
export function withReplaced(text, parent, { start, value }, put) {
  if (parent.isFlow || !put.includes("\n")) return spliced(text, start, value.end, put);
  const lineEnd = past(/.*/y, text, value.end);
  const comment = text.slice(value.end, lineEnd).trim();
  return spliced(text, start, lineEnd, (comment && comment + separator(text, parent)) + put);
}

/** @param {string} text @param {Value} parent @param {Entry} entry */
export function withRemoved(text, { entries, isFlow }, entry) {
  const { start, value: { end } } = entry;
  if (!isFlow) return spliced(text, text.lastIndexOf("\n", start) + 1, past(/[^\n]*\n?/y, text, end), "");
  const index = entries.indexOf(entry);
  if (index + 1 < entries.length) return spliced(text, start, entries[index + 1].start, "");
  return spliced(text, entries[index - 1]?.value.end ?? start, index > 0 ? end : past(/\s*,/y, text, end), "");
}
