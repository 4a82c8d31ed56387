// Changes one entry of a YAML text, and leaves its comments and its layout as they are.
// It only finds places in the text. The gateway reads the result, and a person sees its plan before it counts.

import { Problem } from "../base/api.js";

/**
 * An entry begins at `start`. Its value begins after `colon` and ends at `end`. An item `NAME=VALUE` of a list has the key NAME.
 * @typedef {{key: string, start: number, colon: number, end: number}} Field
 * @typedef {{fields: Field[], isFlow: boolean, isList: boolean, indent: number, start: number}} Collection
 */

const quoted = String.raw`"(?:[^"\\]|\\[^])*"|'(?:[^']|'')*'`;
const blank = /(?:\s|#.*)*/y;
const preamble = /(?:\s|#.*|---(?=\s)|&\S+)*/y;
const quotedScalar = new RegExp(quoted, "y");
const flowScalar = /(?:[^\s,[\]{}:]|:(?![\s,[\]{}])|\s+(?=[^\s#,[\]{}:]))+/y;
const blockKey = new RegExp(String.raw`(${quoted}|[^\s#"'\-[\]{}][^\n#:]*?) *:(?=\s|$)`, "y");

/**
 * Returns the end of a match at `at`, or `at` without one.
 * @param {RegExp} pattern @param {string} text @param {number} at
 */
function past(pattern, text, at) {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : at;
}

/** @param {string} scalar */
const unquoted = scalar => scalar.trim().replace(/^(["'])([^]*)\1$/, "$2");

/** @returns {never} */
function refuse() {
  throw new Problem({ detail: "The page cannot edit this part of the file by itself. Make the change with Update." });
}

/**
 * Returns the end of a scalar or a collection in flow style.
 * @param {string} text @param {number} at @returns {number}
 */
function endOfFlow(text, at) {
  if ("[{".includes(text[at])) return readFlow(text, at).end;
  return past("\"'".includes(text[at]) ? quotedScalar : flowScalar, text, at);
}

/** @param {string} text @param {number} start @returns {Collection & {end: number}} */
function readFlow(text, start) {
  const [isList, fields] = [text[start] === "[", /** @type {Field[]} */ ([])];
  let at = past(blank, text, start + 1);
  while (text[at] !== (isList ? "]" : "}")) {
    const first = at;
    let end = endOfFlow(text, first);
    if (end === first) refuse();
    const key = unquoted(text.slice(first, end));
    at = past(blank, text, end);
    const colon = text[at] === ":" ? at + 1 : end;
    if (text[at] === ":") {
      at = past(blank, text, colon);
      end = ",}]".includes(text[at]) ? colon : endOfFlow(text, at);
      at = past(blank, text, end);
    }
    fields.push({ key: isList ? key.split("=")[0] : key, start: first, colon, end });
    if (text[at] === ",") at = past(blank, text, at + 1);
  }
  return { fields, isFlow: true, isList, indent: 0, start, end: at + 1 };
}

/**
 * Reads the mapping or list between two places. Returns nothing if there is no value.
 * @param {string} text @param {number} from @param {number} until @returns {Collection | undefined}
 */
function read(text, from, until) {
  const start = past(preamble, text, from);
  if (start >= until || /^(null|~)\s*(#.*)?$/.test(text.slice(start, until))) return undefined;
  if ("[{".includes(text[start])) return readFlow(text, start);
  const lineStart = text.lastIndexOf("\n", start) + 1;
  if (text.slice(lineStart, start).trim()) refuse();
  const [indent, isList, fields] = [start - lineStart, text[start] === "-", /** @type {Field[]} */ ([])];
  let at = lineStart;
  for (const line of text.slice(lineStart, until).split("\n")) {
    const depth = line.search(/\S/);
    const [first, end] = [at + depth, at + line.trimEnd().length];
    const colon = depth !== indent ? first : past(isList ? /-\s/y : blockKey, text, first);
    if (colon > first) {
      const key = isList ? text.slice(colon, end).trim().replace(/^["']/, "").split(/[="'\s]/)[0] : unquoted(text.slice(first, colon - 1));
      fields.push({ key, start: first, colon, end });
    } else if (depth > indent || depth === indent && line[depth] !== "#") (fields.at(-1) ?? refuse()).end = end;
    at += line.length + 1;
  }
  return { fields, isFlow: false, isList, indent, start };
}

/** @param {string} text @param {string[]} keys @returns {Collection | undefined} */
function collectionAt(text, keys) {
  let found = read(text, 0, text.length);
  for (const key of keys) {
    const field = found?.fields.find(each => each.key === key);
    found = field && read(text, field.colon, field.end);
  }
  return found;
}

/** @param {string} text @param {string[]} keys */
export const keysAt = (text, keys) => collectionAt(text, keys)?.fields.map(field => field.key) ?? [];

/**
 * Returns the end of a field's value, before any comment on its line.
 * @param {string} text @param {Field} field
 */
function endOfValue(text, { colon, end }) {
  const start = past(blank, text, colon);
  if (start >= end) return colon;
  if ("\"'[{".includes(text[start])) return endOfFlow(text, start);
  const value = text.slice(start, end);
  return value.includes("\n") ? end : start + value.replace(/\s+#.*/, "").length;
}

/**
 * Returns a value as it is written, without its quotes.
 * @param {string} text @param {string[]} keys @param {string} key
 */
export function writtenAt(text, keys, key) {
  const parent = collectionAt(text, keys);
  const field = parent?.fields.find(each => each.key === key);
  if (!parent || !field) return undefined;
  const isItem = parent.isList && parent.isFlow;
  const value = unquoted(isItem ? text.slice(field.start, field.end) : text.slice(field.colon, endOfValue(text, field)));
  return parent.isList ? value.slice(key.length + 1) : value;
}

/**
 * Sets `key` in the mapping that `keys` lead to, and makes the mappings that are missing.
 * @param {string} text @param {string[]} keys @param {string} key @param {string | Record<string, any>} value @returns {string}
 */
export function withEntry(text, keys, key, value) {
  const parent = collectionAt(text, keys);
  if (!parent) return withEntry(text, keys.slice(0, -1), keys.at(-1) ?? refuse(), { [key]: value });
  const { fields, isFlow, isList, indent } = parent;
  const [isJSON, lineEnd] = [/^\s*\{\s*"/.test(text), text.includes("\r\n") ? "\r\n" : "\n"];
  const name = (/** @type {string} */ word) => isJSON || !/^[A-Za-z_][\w-]*$/.test(word) ? JSON.stringify(word) : word;
  /** @type {(part: string | Record<string, any>) => string} */
  const flow = part => typeof part === "string" ? JSON.stringify(part)
    : `{${Object.entries(part).map(([inner, content]) => `${name(inner)}: ${flow(content)}`).join(", ")}}`;
  if (isList && typeof value !== "string") refuse();
  const entry = isList ? `${isFlow ? "" : "- "}${flow(`${key}=${value}`)}` : `${name(key)}: ${flow(value)}`;
  const splice = (/** @type {number} */ from, /** @type {number} */ until, /** @type {string} */ put) =>
    text.slice(0, from) + put + text.slice(until);
  const [field, last] = [fields.find(each => each.key === key), fields.at(-1)];
  if (field) return splice(field.start, isFlow ? field.end : endOfValue(text, field), entry);
  if (!last) return splice(parent.start + 1, parent.start + 1, entry);
  return splice(last.end, last.end, (isFlow ? ", " : lineEnd + " ".repeat(indent)) + entry);
}

/**
 * Removes `key`. If it is the only one, its mapping goes too, unless that has at most `keptDepth` keys before it.
 * @param {string} text @param {string[]} keys @param {string} key @param {number} keptDepth @returns {string}
 */
export function withoutEntry(text, keys, key, keptDepth) {
  const { fields, isFlow } = collectionAt(text, keys) ?? refuse();
  const index = fields.findIndex(each => each.key === key);
  const { start, end } = fields[index] ?? refuse();
  if (fields.length === 1 && keys.length > keptDepth) return withoutEntry(text, keys.slice(0, -1), keys[keys.length - 1], keptDepth);
  if (!isFlow) return text.slice(0, text.lastIndexOf("\n", start) + 1) + text.slice(past(/[^\n]*\n?/y, text, end));
  if (index + 1 < fields.length) return text.slice(0, start) + text.slice(fields[index + 1].start);
  return text.slice(0, fields[index - 1]?.end ?? start) + text.slice(end);
}
