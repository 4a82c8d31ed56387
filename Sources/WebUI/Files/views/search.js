// The search of the logs that the analytics keeps.

import { rememberQuery } from "../base/address.js";
import { download, get, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { assemblies, live } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { clock, count, day } from "../base/words.js";
import { spans } from "../assembly/graphs.js";
import { ask, report } from "../parts/dialog.js";
import { Task, bind, button, choice, field } from "../parts/forms.js";
import { aside, empty, head, help, loaded, row, section } from "../parts/layout.js";
import { lineText } from "../parts/lines.js";

/** @typedef {List<Line> & {timedOut?: boolean, asked: Values}} Found */

const levels = [["", "Any"], ["info", "Info and worse"], ["warn", "Warnings and worse"], ["error", "Errors"]];
const times = [["", "Any time"], ...spans, ["7d", "The last week"], ["between", "Between…"]];

/** @param {Line} line */
function showAround({ id, instance, node }) {
  const life = new AbortController();
  /** @type {Loaded<List<Line>>} */
  const around = new Resource(life.signal, () => get("search/logs/around", { id, lines: 10 }), 0);
  const draw = (/** @type {Line} */ line) =>
    h("div.line", { class: line.id === id && "chosen" }, h("time.quiet", {}, clock(line.time)), lineText(line, []));
  const body = () => loaded(around, "the lines", list => h("div.log.whole", {}, list.items.map(draw)));
  ask({ title: `${instance} on ${node}`, life, body });
}

/**
 * Turns the form into the gateway's parameters.
 * @param {Values} filter @returns {Values}
 */
function parameters({ text, assembly, instance, level, span, from, until }) {
  const utc = (/** @type {string} */ time) => new Date(time).toJSON() ?? "";
  const subject = instance.trim().replace(/\s+/g, ".");
  const depth = subject.split(".").length;
  return {
    text: text.trim(), assembly: assembly.trim(), level,
    [depth === 1 ? "component" : "instance"]: depth === 2 && assembly ? `${assembly.trim()}.${subject}` : subject,
    since: span === "between" ? utc(from) : span, until: span === "between" ? utc(until) : "",
  };
}

/**
 * Returns the words of a search that the lines have: all but the excluded terms, with each field's name and value apart.
 * @param {string} text
 */
function markedWords(text) {
  return text.replace(/(^|\s)-(?!-)(?:[^\s"]*"[^"]*"|\S+)/g, " ").split(/[\s"*:]+/);
}

/** @param {Found} found @param {Task} paging */
function drawFound(found, paging) {
  const { items, next, timedOut, asked } = found;
  const words = markedWords(asked.text);
  const more = async () => {
    const page = await get("search/logs", { ...asked, cursor: next });
    Object.assign(found, { items: items.concat(page.items), next: page.next, timedOut: page.timedOut });
  };
  if (!items.length && !next) return empty("No kept line matches. The search takes whole words; conn* finds every word that begins so.");
  return section(`${count(items.length, "line")}, the newest first`, [
    h("div.sheet.log.whole", {}, items.map(line => h("div.line", { key: line.id },
      h("time.quiet", {}, `${day(line.time)} ${clock(line.time)} `),
      button(line.instance, () => showAround(line), { class: "bare", title: "Show the lines around this one" }), lineText(line, words)))),
    paging.complaint(),
    next && row(button("Older lines", () => paging.run(more)), timedOut && aside("The search took long and has paused here.")),
  ], button("Download all", () => report(download(withQuery("search/logs/download", asked), "kept.log")), { class: "slim" }));
}

/** @param {Visit} visit @returns {Draw} */
export function searchView({ signal, query }) {
  const names = ["text", "assembly", "instance", "level", "span", "from", "until"];
  const filter = Object.fromEntries(names.map(name => [name, query.get(name) ?? ""]));
  const [searching, paging] = [new Task(), new Task()];
  /** @type {Loaded<Found>} */
  const found = new Resource(signal, async () => {
    const asked = parameters(filter);
    return { ...await get("search/logs", asked), asked };
  }, 0);
  const search = () => {
    rememberQuery(filter);
    found.value = undefined;
    found.refresh();
  };
  const form = () => searching.form(search, h("div.filters", {},
    field("Words", "text", { type: "search", placeholder: "refused, \"a phrase\", conn*, status:500, -health", ...bind(filter, "text") }),
    field("Assembly", "assembly", { list: "assemblies", size: 12, ...bind(filter, "assembly") }),
    h("datalist", { id: "assemblies" }, assemblies().map(({ name }) => h("option", { key: name, value: name }))),
    field("Instance", "instance", { placeholder: "web, web 0", size: 10, ...bind(filter, "instance") }),
    choice("Level", "level", levels, bind(filter, "level", search)),
    choice("Time", "span", times, bind(filter, "span", search)),
    filter.span === "between" && [["From", "from"], ["Until", "until"]].map(([label, name]) =>
      field(label, name, { type: "datetime-local", ...bind(filter, name) })),
    searching.submitButton("Search")));
  return () => [
    head("Logs", ["The kept lines of all applications, also of destroyed ones. ", help("logs-and-health", "search", "How to search")]),
    live.parts.analytics === "none"
      ? empty(h("b", {}, "There is no analytics, so no logs are kept to search. "),
        "Each assembly still shows its live log. Start megam-analytics to keep them.")
      : [form(), loaded(found, "the kept logs", value => drawFound(value, paging))],
  ];
}
