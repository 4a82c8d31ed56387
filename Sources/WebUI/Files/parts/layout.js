// The pieces that all views are made of.

import { manualLink } from "../base/address.js";
import { path } from "../base/api.js";
import { h } from "../base/draw.js";
import { sentence } from "./sentences.js";

/** @param {string} href @param {Content} text */
export const link = (href, text) => h("a", { href }, text);

/**
 * Makes a link of a web address, and of nothing else.
 * @param {string} value @param {Content} text
 */
export const webLink = (value, text = value) =>
  /^https?:\/\/\S+$/.test(value) ? h("a", { href: value, target: "_blank", rel: "noreferrer" }, text) : text;

/**
 * A link into the manual. It opens another tab, so that a form keeps what was typed.
 * @param {string} page @param {string} at @param {string} text
 */
export const help = (page, at, text) => h("a.help", { href: manualLink(page, at), target: "_blank" }, text);

/** @param {string} [node] */
export const nodeLink = node => node ? link(path`#/nodes/${node}`, node) : "–";

/** @param {Content[]} content */
export const aside = (...content) => h("div.quiet.small", {}, content);

/** @param {Content[]} content */
export const row = (...content) => h("div.row", {}, content);

/** @param {Content[]} content */
export const empty = (...content) => h("div.sheet.empty", { key: "empty" }, content);

/** @param {Content} content */
export const warning = content => h("div.need", {}, h("div", {}, typeof content === "string" ? sentence(content) : content));

/**
 * A dot in the colour of a state. The words beside it must tell the state too.
 * @param {string} tone @param {Content} content
 */
export const state = (tone, content) => h("span.state", { class: tone }, content);

/**
 * The top of a view, which also names the tab.
 * @param {string} title @param {Content} [subtitle] @param {Content[]} buttons
 */
export function head(title, subtitle, ...buttons) {
  const heading = h("h1", { key: title, created: () => document.title = `${title} · megam` }, title);
  return h("div.head", {}, h("div", {}, heading, h("div.quiet", {}, subtitle)), row(buttons));
}

/** @param {string} title @param {Content} content @param {Content} [extra] */
export const section = (title, content, extra) => h("section", {}, h("div.head", {}, h("h2", {}, title), extra), content);

/** @param {string} label @param {string[][]} links Pairs of address and text. @param {string} current */
export function tabs(label, links, current, look = "") {
  // On a phone the row scrolls, and the current link must be in sight.
  const created = (/** @type {HTMLElement} */ text) => text.closest("nav")?.scrollTo(text.offsetLeft - 150, 0);
  const anchors = links.map(([href, text]) =>
    h("a", { key: href, href, "aria-current": href === current && "page" }, href === current ? h("span", { created }, text) : text));
  return h("nav.tabs", { "aria-label": label, class: look }, anchors);
}

/**
 * A column's title may end in classes: ".number", ".actions", or ".wide" for a column that a phone leaves out.
 * @template T @param {T[]} items @param {(item: T) => string | number} keyOf
 * @param {Record<string, ((item: T) => Content) | false>} columns @param {Content} [ifEmpty]
 */
export function table(items, keyOf, columns, ifEmpty) {
  if (!items.length) return ifEmpty && empty(ifEmpty);
  const shown = Object.entries(columns).flatMap(([key, cell]) => {
    const [title, ...classes] = key.split(".");
    return cell ? [{ title, cell, props: { key, class: classes.join(" ") } }] : [];
  });
  return h("div.sheet", {}, h("table", {},
    h("thead", {}, h("tr", {}, shown.map(({ title, props }) => h("th", props, title || h("span.unseen", {}, "Actions"))))),
    h("tbody", {}, items.map(item => h("tr", { key: keyOf(item) }, shown.map(({ cell, props }) => h("td", props, cell(item))))))));
}

/**
 * A sheet of names and values. A field without a value is left out.
 * @param {Record<string, Content>} fields
 */
export function facts(fields) {
  const rows = Object.entries(fields).filter(([, value]) => value);
  return h("dl.sheet.padded.facts", {}, rows.map(([name, value]) => [h("dt.quiet", {}, name), h("dd", {}, value)]));
}

/** @param {Failure} problem */
export function because(problem) {
  return problem.part && problem.part !== "agent" ? `The ${problem.part} does not answer.` : problem.message;
}

/**
 * Draws a resource, or says why it is missing or old.
 * @template T @param {{value?: T, problem?: Failure}} resource @param {string} what @param {(value: T) => Content} draw
 */
export function loaded({ value, problem }, what, draw) {
  if (value === undefined) {
    return problem ? empty(`Cannot show ${what}. `, because(problem)) : h("p.loading", { "aria-busy": true }, `Loading ${what}…`);
  }
  return [problem && aside(`Cannot refresh ${what}. `, because(problem)), draw(value)];
}
