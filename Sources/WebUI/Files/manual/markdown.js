// Draws the Markdown that the manual uses: headings, paragraphs, lists, tables, code, emphasis and links.
// Markup in the text stays text.

import { h } from "../base/draw.js";

/** @typedef {(target: string) => string | undefined} Resolver Returns a link's address, or nothing to leave its text plain. */

const inlineForms = /(`+)(.+?)\1(?!`)|(!?)\[((?:`[^`]*`|[^[\]`])*)\]\(([^)\s]+)\)|\*\*(.+?)\*\*|(?<![\w*])\*([^\s*][^*]*)\*|\\([^\w\s])/gs;
const itemMark = /^(-|\d+\.) +/;

/** @param {string} text @param {Resolver} resolve @returns {Content[]} */
function inline(text, resolve) {
  /** @type {Content[]} */
  const pieces = [];
  let end = 0;
  for (const match of text.matchAll(inlineForms)) {
    const [whole, , code, image, label, target, strong, emphasis, escaped] = match;
    pieces.push(text.slice(end, match.index));
    end = (match.index ?? 0) + whole.length;
    const href = target && resolve(target);
    if (code) pieces.push(h("code", {}, code));
    else if (strong || emphasis) pieces.push(h(strong ? "b" : "i", {}, inline(strong || emphasis, resolve)));
    else if (escaped) pieces.push(escaped);
    else if (!image) pieces.push(href ? h("a", { href }, inline(label, resolve)) : inline(label, resolve));
  }
  return [...pieces, text.slice(end)];
}

/**
 * Returns a heading's anchor as GitHub makes it.
 * @param {string} heading
 */
const anchorOf = heading => heading.toLowerCase().replace(/[^\p{L}\p{N}_\- ]/gu, "").replaceAll(" ", "-");

/** @param {string[]} lines @param {Resolver} resolve */
function table([titles, , ...rows], resolve) {
  const cells = (/** @type {string} */ line) => line.trim().split(/(?<!\\)\|/).slice(1, -1).map(cell => cell.trim().replaceAll("\\|", "|"));
  return h("div.sheet.scrolling", { tabindex: 0 }, h("table", {},
    h("thead", {}, h("tr", {}, cells(titles).map(cell => h(cell ? "th" : "td", {}, inline(cell, resolve))))),
    h("tbody", {}, rows.map(row => h("tr", {}, cells(row).map(cell => h("td", {}, inline(cell, resolve))))))));
}

/** @param {string[]} lines @param {Resolver} resolve */
function list(lines, resolve) {
  /** @type {string[][]} */
  const items = [];
  let indent = 0;
  for (const line of lines) {
    const mark = itemMark.exec(line);
    if (mark) items.push([]);
    indent = mark?.[0].length ?? indent;
    items[items.length - 1].push(line.slice(mark ? indent : Math.min(indent, line.search(/\S|$/))));
  }
  const props = lines[0].startsWith("-") ? {} : { start: parseInt(lines[0]) };
  return h("start" in props ? "ol" : "ul", props, items.map(item => h("li", {}, markdown(item.join("\n"), resolve))));
}

/** @param {string} text @param {Resolver} resolve @returns {Content[]} */
export function markdown(text, resolve) {
  const lines = text.split("\n");
  /** @type {Content[]} */
  const blocks = [];
  let at = 0;
  /** Takes the next line, and those after it that go on with its block. */
  const take = (/** @type {(line: string) => unknown} */ continues) => {
    const first = at++;
    while (at < lines.length && continues(lines[at])) at++;
    return lines.slice(first, at);
  };
  const code = (/** @type {string[]} */ taken) => h("pre.sheet.padded.scrolling", { tabindex: 0 }, taken.join("\n").trimEnd());
  while (at < lines.length) {
    const line = lines[at];
    const [, level, heading] = /^(#{1,6}) (.*)/.exec(line) ?? [];
    if (!line.trim()) at++;
    else if (level) {
      blocks.push(h(`h${level.length}`, { "data-anchor": anchorOf(heading) }, inline(heading, resolve)));
      at++;
    } else if (line.startsWith("```")) {
      blocks.push(code(take(next => !next.startsWith("```")).slice(1)));
      at++;
    } else if (line.startsWith("    ")) blocks.push(code(take(next => /^( {4}|$)/.test(next)).map(each => each.slice(4))));
    else if (line.startsWith("|")) blocks.push(table(take(next => next.startsWith("|")), resolve));
    else if (itemMark.test(line)) blocks.push(list(take(next => itemMark.test(next) || /^( |$)/.test(next)), resolve));
    else blocks.push(h("p", {}, inline(take(next => next.trim() && !/^(#+ |```|\||- |1\. )/.test(next)).join("\n"), resolve)));
  }
  return blocks;
}
