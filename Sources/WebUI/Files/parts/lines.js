// Lines of a log.

import { h } from "../base/draw.js";
import { coloured, withoutColours } from "./colours.js";

const longestLine = 4000;

/**
 * Draws the text of a line, with the words of a search marked.
 * @param {Line} line @param {string[]} words
 */
export function lineText({ text, stream, level = "" }, words) {
  const shown = text.length > longestLine && withoutColours(text).length > longestLine
    ? `${withoutColours(text).slice(0, longestLine)}… (the download has the rest)` : text;
  const pattern = words.filter(Boolean).map(word => word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|");
  const marked = (/** @type {string} */ piece) =>
    pattern ? piece.split(new RegExp(`(${pattern})`, "i")).map((part, index) => index % 2 ? h("mark", {}, part) : part) : piece;
  const tone = ["error", "fatal"].includes(level) ? "failed" : level === "warn" ? "warned" : stream === "agent" && "quiet";
  return h("span", { class: tone }, " ", coloured(shown, marked));
}

/**
 * The last lines of a run or a build.
 * @param {string[]} lines
 */
export const lastLinesOf = lines => lines.length > 0 && h("pre", {}, lines.map(line => coloured(`${line}\n`)));
