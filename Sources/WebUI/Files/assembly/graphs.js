// All feedback of an assembly: up to a day from its agents, and more from the analytics.

import { get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { live } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { shortName } from "../base/words.js";
import { bind, choice } from "../parts/forms.js";
import { graph, metricsOf } from "../parts/graph.js";
import { aside, empty, loaded, warning } from "../parts/layout.js";

export const spans = [["15m", "The last 15 minutes"], ["1h", "The last hour"], ["6h", "The last 6 hours"], ["24h", "The last day"]];

/** @param {string} name @param {string} since @returns {Promise<Feedback>} */
export const recentFeedback = (name, since) => get(path`assemblies/${name}/feedback`, { since, points: 150 });

/** @param {string} assembly @param {string} since @returns {Promise<Feedback>} */
async function keptFeedback(assembly, since) {
  /** @type {{stepMilliseconds: number, series: (Series & {subject: string})[]}} */
  const kept = await get("search/samples", { assembly, since });
  return { ...kept, series: kept.series.map(each => ({ ...each, component: shortName(each.subject) })), latest: {}, gaps: [] };
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function graphsTab({ signal, name }) {
  const chosen = { since: "15m" };
  const isKept = () => chosen.since === "7d";
  const feedback = new Resource(signal, () => (isKept() ? keptFeedback : recentFeedback)(name, chosen.since), 5);
  const reload = () => {
    feedback.value = undefined;
    feedback.everySeconds = chosen.since === "15m" ? 5 : 60;
    feedback.refresh();
  };
  return assembly => [
    h("div.filters", {},
      choice("Time", "since", live.parts.analytics === "none" ? spans : [...spans, ["7d", "The last week"]], bind(chosen, "since", reload)),
      aside(`Each line is the ${isKept() ? "mean" : "sum"} of a component's instances.`)),
    loaded(feedback, "the graphs", value => [
      value.gaps.map(warning),
      value.series.length
        ? h("div.cards", {}, metricsOf(value.series).map(metric => graph(value, metric, assembly)))
        : empty("Nothing was measured in this time."),
    ]),
  ];
}
