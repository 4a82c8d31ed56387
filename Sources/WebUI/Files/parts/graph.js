// Graphs of feedback. The pointer or the arrow keys read the values of a moment.

import { h } from "../base/draw.js";
import { clock, day, measure, when } from "../base/words.js";
import { timeTicks, valueTicks } from "./axes.js";
import { section } from "./layout.js";

const titles = new Map([
  ["route-requests", "Requests"], ["route-latency", "Latency of the slowest instance"], ["route-errors", "Failed requests"],
  ["cpu", "CPU, in % of a core"], ["memory", "Memory"], ["disk-read", "Read from disk"], ["disk-write", "Written to disk"],
  ["network-in", "Received"], ["network-out", "Sent"], ["restarts", "Restarts"], ["healthy", "Healthy instances"],
]);

/**
 * The place of the cursor, from 0 to 1, in all graphs at once.
 * @type {number | undefined}
 */
let cursor;

/**
 * Lists the components' own metrics first.
 * @param {Series[]} series
 */
export function metricsOf(series) {
  const order = [...titles.keys()];
  return [...new Set(series.filter(each => each.points.length).map(each => each.metric))]
    .sort((a, b) => order.indexOf(a) - order.indexOf(b));
}

/**
 * Maps points into a box of 100 by 100.
 * @param {number[][]} points @param {number} leastTop Keeps noise from filling the box.
 * @param {string} [metric] Rounds the range to its ticks.
 */
function scale(points, leastTop, metric) {
  const [from, until] = [Math.min, Math.max].map(pick => points.reduce((best, [time]) => pick(best, time), points[0][0]));
  const lowest = points.reduce((least, [, value]) => Math.min(least, value), 0);
  const highest = points.reduce((most, [, value]) => Math.max(most, value), leastTop);
  const ticks = metric ? valueTicks(lowest, highest, metric) : [lowest, highest];
  const [bottom, top] = [ticks[0], ticks[ticks.length - 1]];
  const x = (/** @type {number} */ time) => (100 * (time - from) / (until - from || 1)).toFixed(2);
  const y = (/** @type {number} */ value) => (100 - 100 * (value - bottom) / (top - bottom || 1)).toFixed(2);
  const place = (/** @type {number[]} */ [time, value]) => `${x(time)} ${y(value)}`;
  return { from, until, ticks, x, y, place };
}

const box = { viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img" };

/**
 * Splits points where samples are missing, so that a gap stays a gap.
 * @param {number[][]} points @param {number} step
 */
function stretches(points, step) {
  /** @type {number[][][]} */
  const found = [];
  points.forEach((point, index) => {
    if (!index || point[0] - points[index - 1][0] > Math.max(3 * step, 61000)) found.push([]);
    found[found.length - 1].push(point);
  });
  return found;
}

const reading = {
  tabindex: 0,
  onpointermove(/** @type {PointerEvent & {currentTarget: Element}} */ event) {
    const { left, width } = event.currentTarget.getBoundingClientRect();
    cursor = (event.clientX - left) / width;
  },
  onkeydown(/** @type {KeyboardEvent} */ { key }) {
    if (key === "ArrowLeft") cursor = Math.max(0, (cursor ?? 1) - 0.02);
    if (key === "ArrowRight") cursor = Math.min(1, (cursor ?? 1) + 0.02);
  },
  onpointerleave: () => cursor = undefined,
  onblur: () => cursor = undefined,
};

/** @param {Feedback} feedback @param {string} metric @param {Assembly} assembly Its current revision is marked. */
export function graph({ series: all, stepMilliseconds: step }, metric, assembly) {
  const series = all.filter(each => each.metric === metric && each.points.length);
  const { from, until, ticks, x, y, place } = scale(series.flatMap(each => each.points), metric === "cpu" ? 0.01 : 0, metric);
  const times = timeTicks(from, until);
  const title = titles.get(metric) ?? metric;
  const moment = from + (cursor ?? 1) * (until - from);
  const revised = Date.parse(assembly.specification.revision?.time ?? "");
  const isMarked = revised > from && revised < until && assembly.revision > 1;
  const mark = `revision ${assembly.revision} at ${clock(revised || 0).slice(0, 5)}`;
  const time = day(from) === "today" ? clock : when;
  // A component has the same colour in each graph.
  const components = [...new Set(metricsOf(all).flatMap(name => all.filter(each => each.metric === name).map(each => each.component)))];
  const tintOf = (/** @type {string} */ component) => `series${components.indexOf(component) % 4}`;
  const legend = series.map(({ component, points }) => {
    const [at, value] = points.reduce((best, point) => Math.abs(point[0] - moment) < Math.abs(best[0] - moment) ? point : best);
    const isNear = Math.abs(at - moment) <= Math.max(2 * step, 60000);
    return h("span.legend", { class: tintOf(component) }, component, " ", h("b", {}, measure(metric, isNear ? value : undefined)));
  });
  const curves = series.map(({ component, points }) => stretches(points, step).map(stretch => {
    const d = `M${stretch.map(place).join(" ")}h0`;
    const tint = tintOf(component);
    return [h("path.area", { class: tint, d: `${d}V100H${x(stretch[0][0])}Z` }), h("path.curve", { class: tint, d })];
  }));
  const grid = [...ticks.map(value => `M0 ${y(value)}H100`), ...times.map(tick => `M${x(tick.time)} 0V104`)].join("");
  // The curves stretch with their box, and letters must not, so each axis is a picture of its own.
  return section(title, h("div.sheet.padded.small", {},
    h("div.row", {}, legend),
    h("div.plot", {},
      h("svg.values", { "aria-hidden": true }, ticks.map(value => h("text", { x: "100%", y: `${y(value)}%` }, measure(metric, value)))),
      h("svg.graph", { ...box, ...reading, "aria-label": `${title}, from ${when(from)} until ${when(until)}` },
        h("path.grid", { d: grid }), curves, isMarked && h("path.marker", { d: `M${x(revised)} 0V100` }),
        cursor !== undefined && h("path.cursor", { d: `M${x(moment)} 0V100` })),
      h("svg.times", { "aria-hidden": true }, times.map(tick => h("text", { x: `${x(tick.time)}%`, y: "100%" }, tick.label))))),
  h("span.quiet", {}, cursor !== undefined ? time(moment) : isMarked && mark));
}
