// One line of time: who or what, and why.

import { assemblyLink } from "../base/address.js";
import { h } from "../base/draw.js";
import { clock, count, day, plain, who } from "../base/words.js";
import { empty, link } from "./layout.js";
import { differences } from "./plan.js";

/**
 * Keeps the newest of failures in a row of one kind and instance, because a crash loop would bury all else.
 * @param {TimelineEntry[]} moments
 */
export function withoutRepeats(moments) {
  const gist = (/** @type {TimelineEntry} */ { assembly, cause, instance, node, revision }) =>
    [assembly, cause?.kind, instance, node, revision].join();
  return moments.filter((moment, index) => !index || moment.tone !== "bad" || gist(moment) !== gist(moments[index - 1]));
}

/** @param {TimelineEntry[]} moments */
export function timeline(moments, namesAssemblies = false) {
  if (!moments.length) return empty("Nothing has happened yet.");
  return h("ol.sheet.time", {}, moments.map(moment => {
    const { assembly, time, text, by, changes = [], lastLines = [] } = moment;
    return h("li", { key: `${assembly} ${moment.id}`, class: moment.tone },
      h("time.quiet.small", { datetime: time, title: clock(time) }, day(time) !== "today" && `${day(time)} `, clock(time).slice(0, 5)),
      h("span.state", { class: moment.tone }),
      h("div", {},
        namesAssemblies && [link(assemblyLink(assembly), h("b", {}, assembly)), " · "], plain(text, assembly),
        h("span.quiet", {}, by && ` · ${who(moment)}`),
        lastLines.length > 0 && h("pre", {}, lastLines.join("\n")),
        changes.length > 0 && h("details", {}, h("summary", {}, count(changes.length, "difference")), differences(changes))));
  }));
}
