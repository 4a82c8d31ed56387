// Finds the values of a YAML text and their places, so that an edit can leave the rest of the text as it is.
// The gateway has accepted the text before, so this does not look for mistakes.

import { Problem } from "../base/api.js";

/**
 * A value's text runs from `from` to `end`. It has the anchor and the tag first, and the content from `start` on.
 * `outerIndent` is the column of the nearest block collection around it, and `indent` is that of its own entries.
 * @typedef {object} Value
 * @property {"map" | "list" | "scalar" | "alias"} kind
 * @property {number} from @property {number} start @property {number} end
 * @property {number} outerIndent @property {number} indent
 * @property {boolean} isFlow True for a collection in brackets, and for everything in it.
 * @property {Entry[]} entries
 * @property {{name: string, at: number}} [anchor]
 * @property {string} [tag]
 * @property {Value} [target] The value that an alias stands for.
 */
/**
 * `name` is the key as it is written. An item `NAME=VALUE` of a list has the key NAME.
 * @typedef {{key: string, name: string, start: number, value: Value}} Entry
 */

const quoted = String.raw`"(?:[^"\\]|\\[^])*"|'(?:[^']|'')*'`;
const blank = /(?:\s|#.*)*/y;
const preamble = /(?:\s|[#%].*|---(?=\s))*/y;
const word = /[^\s,[\]{}]+/y;
const dash = /-(?=\s|$)/y;
const quotedScalar = new RegExp(quoted, "y");
const flowScalar = /(?:[^\s,[\]{}:]|:(?![\s,[\]{}])|\s+(?=[^\s#,[\]{}:]))+/y;
const plainLine = /\S+(?:[ \t]+[^\s#]\S*)*/y;
const blockKey = new RegExp(String.raw`(?:(?:${quoted}) *|(?![-?]\s)[^\s#"'[\]{}&*!|>](?:(?!\s#).)*?):(?=\s|$)`, "y");

/**
 * Returns the end of a match at `at`, or `at` without one.
 * @param {RegExp} pattern @param {string} text @param {number} at
 */
export function past(pattern, text, at) {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : at;
}

/** @param {string} scalar */
export const unquoted = scalar => scalar.trim().replace(/^(["'])([^]*)\1$/, "$2");

/** @returns {never} */
export function refuse() {
  throw new Problem({ detail: "The page cannot edit this part of the file by itself. Make the change with Update." });
}

/**
 * Returns a value and all values in it, in the order of the text.
 * @param {Value} value @returns {Value[]}
 */
export const valuesIn = value => [value, ...value.entries.flatMap(entry => valuesIn(entry.value))];

class Reader {
  /** @param {string} text */
  constructor(text) {
    this.text = text;
    /** @type {Map<string, Value>} */
    this.anchors = new Map();
  }

  /**
   * A byte order mark takes no column.
   * @param {number} at
   */
  column(at) {
    const lineStart = this.text.lastIndexOf("\n", at) + 1;
    return this.text.slice(lineStart, at).replace("\uFEFF", "").length;
  }

  /**
   * @param {number} from @param {number} outerIndent
   * @param {"flow" | "key" | "item"} place In brackets, after a key of a block, or after a dash. The top is like an item.
   * @returns {Value}
   */
  value(from, outerIndent, place) {
    const { text } = this;
    const isOnLaterLine = (/** @type {number} */ at) => text.slice(from, at).includes("\n");
    const belongs = (/** @type {number} */ at) => {
      if (at >= text.length) return false;
      if (place === "flow") return !",]}".includes(text[at]);
      // A list may have the indentation of its key.
      const isListOfKey = place === "key" && past(dash, text, at) > at;
      return !isOnLaterLine(at) || this.column(at) >= outerIndent + (isListOfKey ? 0 : 1);
    };
    /** @type {Value} */
    const value = { kind: "scalar", from, start: from, end: from, outerIndent, indent: 0, isFlow: place === "flow", entries: [] };
    let at = past(blank, text, from);
    for (; belongs(at) && "&!".includes(text[at]); at = past(blank, text, value.end)) {
      value.start = value.end = past(word, text, at);
      if (text[at] === "&") value.anchor = { name: text.slice(at + 1, value.end), at };
      else value.tag = text.slice(at, value.end);
    }
    if (belongs(at)) {
      const mayBeBlock = place !== "flow" && (text.slice(value.end, at).includes("\n") || place === "item" && value.end === from);
      value.start = at;
      this.readContent(value, mayBeBlock);
    }
    if (value.anchor) this.anchors.set(value.anchor.name, value);
    return value;
  }

  /** @param {Value} value @param {boolean} mayBeBlock */
  readContent(value, mayBeBlock) {
    const { text } = this;
    const { start } = value;
    if (mayBeBlock && past(dash, text, start) > start) this.readBlock(value, "list");
    else if (mayBeBlock && past(blockKey, text, start) > start) this.readBlock(value, "map");
    else if ("[{".includes(text[start])) this.readFlow(value);
    else if ("\"'".includes(text[start])) value.end = past(quotedScalar, text, start);
    else if (text[start] === "*") {
      value.kind = "alias";
      value.end = past(word, text, start);
      value.target = this.anchors.get(text.slice(start + 1, value.end)) ?? refuse();
    } else if (value.isFlow) value.end = past(flowScalar, text, start);
    else value.end = "|>".includes(text[start]) ? this.endOfLiteral(value) : this.endOfPlain(value);
    if (value.end === start) refuse();
  }

  /** @param {Value} value @param {"map" | "list"} kind */
  readBlock(value, kind) {
    const { text } = this;
    value.kind = kind;
    value.indent = this.column(value.start);
    for (let start = value.start; this.column(start) === value.indent; start = past(blank, text, value.end)) {
      const from = past(kind === "list" ? dash : blockKey, text, start);
      if (from === start) break;
      const name = kind === "list" ? "" : text.slice(start, from - 1);
      this.append(value, name, start, this.value(from, value.indent, kind === "list" ? "item" : "key"));
    }
  }

  /** @param {Value} value */
  readFlow(value) {
    const { text } = this;
    value.kind = text[value.start] === "[" ? "list" : "map";
    value.isFlow = true;
    let at = past(blank, text, value.start + 1);
    while (text[at] !== (value.kind === "list" ? "]" : "}")) {
      const first = this.value(at, value.outerIndent, "flow");
      if (first.end === at) refuse();
      const next = past(blank, text, first.end);
      const hasColon = text[next] === ":";
      if (value.kind === "list" && !hasColon) this.append(value, "", at, first);
      else this.append(value, text.slice(at, first.end), at, this.value(hasColon ? next + 1 : first.end, value.outerIndent, "flow"));
      at = past(blank, text, value.end);
      if (text[at] === ",") at = past(blank, text, at + 1);
    }
    value.end = at + 1;
  }

  /** @param {Value} parent @param {string} name Empty for an item. @param {number} start @param {Value} value */
  append(parent, name, start, value) {
    const own = value.target ?? value;
    const key = name ? unquoted(name) : unquoted(this.text.slice(own.start, own.end)).split("=")[0];
    parent.entries.push({ key, name, start, value });
    parent.end = value.end;
  }

  /**
   * A scalar without quotes goes on in lines that are indented further than its key.
   * @param {Value} value
   */
  endOfPlain({ start, outerIndent }) {
    const { text } = this;
    for (let end = past(plainLine, text, start); ;) {
      const next = past(/\s*/y, text, end);
      if (next === text.length || text[next] === "#" || this.column(next) <= outerIndent) return end;
      end = past(plainLine, text, next);
    }
  }

  /**
   * Returns the end of a scalar that begins with `|` or `>`. With `+`, the empty lines at its end are part of it.
   * @param {Value} value
   */
  endOfLiteral({ start, outerIndent }) {
    const { text } = this;
    const header = text.slice(start, past(word, text, start));
    const headerEnd = past(/.*/y, text, start);
    const stated = Number(header.replace(/\D/g, ""));
    const indent = outerIndent + (stated || Math.max(1, this.column(past(/\s*/y, text, headerEnd)) - outerIndent));
    const end = past(new RegExp(String.raw`(?:(?:\r?\n *)*?\r?\n {${Math.max(0, indent)}}.+)*`, "y"), text, headerEnd);
    return header.includes("+") ? past(/(?:\r?\n *(?=\r?\n))*/y, text, end) : end;
  }
}

/**
 * Returns the top value of a text.
 * @param {string} text
 */
export function read(text) {
  const top = new Reader(text).value(past(preamble, text, 0), -1, "item");
  const rest = text.slice(past(blank, text, top.end));
  return rest === "" || /^(\.\.\.|---)/.test(rest) ? top : refuse();
}
