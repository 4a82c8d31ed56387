// One line of time: who or what, and why.

import { assemblyLink } from "../base/address.js";
import { h } from "../base/draw.js";
import { displayName } from "../base/live.js";
import { clock, day, plain, who } from "../base/words.js";
import { drawChanges } from "./changes.js";
import { empty, link } from "./layout.js";
import { lastLinesOf } from "./lines.js";

/**
 * Keeps the newest of failures in a row of one kind and instance, because a crash loop would bury all else.
 * @param {TimelineEntry[]} moments
 */
export function withoutRepeats(moments) {
  const gist = (/** @type {TimelineEntry} */ { assembly, cause, instance, node, revision }) =>
    [assembly, cause?.kind, instance, node, revision].join();
  return moments.filter((moment, index) => !index || moment.tone !== "bad" || gist(moment) !== gist(moments[index - 1]));
}

/** @param {string} key @param {string} time @param {string} tone @param {Content[]} content */
export const timeItem = (key, time, tone, ...content) => h("li", { key, class: tone },
  h("time.quiet.small", { datetime: time, title: clock(time) }, day(time) !== "today" && `${day(time)} `, clock(time).slice(0, 5)),
  h("span.state", { class: tone }), h("div", {}, content));

/** @param {string} assembly */
const assemblyLabel = assembly => [link(assemblyLink(assembly), h("b", {}, displayName(assembly))), " · "];

/** @param {Change[]} changes */
export const foldedChanges = changes => changes.length > 0 && h("details", {}, h("summary", {}, "What changed"), drawChanges(changes));

/** @param {TimelineEntry} moment */
export function momentItem(moment, namesAssembly = false) {
  const { assembly, time, text, by, changes = [], lastLines = [] } = moment;
  return timeItem(`${assembly} ${moment.id}`, time, moment.tone, namesAssembly && assemblyLabel(assembly), plain(text, assembly),
    h("span.quiet", {}, by && ` · ${who(moment)}`), lastLinesOf(lastLines), foldedChanges(changes));
}

/** @param {Content[]} items */
export const timeline = items => items.length ? h("ol.sheet.time", {}, items) : empty("Nothing has happened yet.");
