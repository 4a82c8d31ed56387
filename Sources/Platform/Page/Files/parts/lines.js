// Lines of a log.

import { h } from "../base/draw.js";

// Programs colour their output for terminals.
// eslint-disable-next-line no-control-regex
export const terminalCodes = /\u001b\[[0-9;?]*[A-Za-z]/g;
const longestLine = 4000;

/**
 * Draws the text of a line, with the words of a search marked.
 * @param {Line} line @param {string[]} words
 */
export function lineText({ text, stream, level = "" }, words) {
  const whole = text.replace(terminalCodes, "");
  const shown = whole.length > longestLine ? `${whole.slice(0, longestLine)}… (the download has the rest)` : whole;
  const pattern = words.filter(Boolean).map(word => word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|");
  const pieces = pattern ? shown.split(new RegExp(`(${pattern})`, "i")) : [shown];
  const tone = ["error", "fatal"].includes(level) ? "failed" : level === "warn" ? "warned" : stream === "agent" && "quiet";
  return h("span", { class: tone }, " ", pieces.map((piece, index) => index % 2 ? h("mark", {}, piece) : piece));
}
