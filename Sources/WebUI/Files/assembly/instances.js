// The table of instances, with the reason for each one's place.

import { instanceLink } from "../base/address.js";
import { h } from "../base/draw.js";
import { ago, count, measure, plain, shortName, when } from "../base/words.js";
import { report } from "../parts/dialog.js";
import { rowButton } from "../parts/forms.js";
import { aside, link, nodeLink, row, state, table, webLink } from "../parts/layout.js";
import { askMove, mayChange, order } from "./actions.js";

/** @type {Record<string, string[]>} */
const states = {
  running: ["good", "running"], starting: ["busy", "starting"], assigned: ["busy", "waiting to start"],
  lingering: ["busy", "about to end"],
  waiting: ["bad", "waiting to restart"], failed: ["bad", "failed"], unhealthy: ["warn", "unhealthy"],
  lost: ["warn", "its node is lost"], unplaced: ["warn", "has no node"],
};

/** @param {Instance} instance */
export function instanceState(instance) {
  const [tone, text] = states[instance.state] ?? ["idle", instance.state];
  return state(tone, text);
}

/** @param {Instance} place @param {Assembly} assembly */
function details(place, assembly) {
  const { instance, node, report: run } = place;
  const component = instance.split(".")[1];
  const hasVolumes = assembly.specification.components.some(each => each.name === component && each.volumes?.length);
  const again = () => report(order(assembly, "start", { again: [component] }), `${component} runs again.`);
  return h("details.instance", {},
    h("summary", {}, shortName(instance)),
    place.placement && aside(h("b", {}, "Why here: "), plain(place.placement, assembly.name)),
    run && aside(`Since ${when(run.since)}, revision ${place.revision}`),
    run?.lastEnd && aside(`Last end: ${run.lastEnd.text}, ${ago(run.lastEnd.time)}`),
    aside(run?.unhealthy ?? run?.reason),
    [place.addresses, run?.outputs].flatMap(values => Object.entries(values ?? {})).map(([name, value]) =>
      aside(name, ": ", webLink(value))),
    row(link(instanceLink(instance, "log"), "Its log"),
      mayChange(assembly) && ["running", "unhealthy"].includes(place.state) && link(instanceLink(instance, "console"), "Its console"),
      mayChange(assembly) && node && (place.state === "completed"
      ? rowButton("Run again", component, again)
      : rowButton("Move…", shortName(instance), () => askMove(place, hasVolumes)))));
}

/** @param {Assembly} assembly @param {Feedback["latest"]} latest */
export function instanceTable(assembly, latest = {}) {
  return table(assembly.instances, each => each.instance, {
    "Instance.lead": each => details(each, assembly),
    "State.name": each => [instanceState(each), each.isPrimary && aside("primary"),
      each.report?.restarts ? aside(count(each.report.restarts, "restart")) : null],
    Node: each => h("span", { title: each.placement }, nodeLink(each.node)),
    "CPU.number.wide": each => measure("cpu", latest[each.instance]?.cpu),
    "Memory.number.wide": each => measure("memory", latest[each.instance]?.memory),
  }, "No instances. Its components are scaled to 0, or wait for their schedules.");
}
