// An assembly at a glance.

import { drawPreviews } from "../applications/release.js";
import { assemblyLink } from "../base/address.js";
import { get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { activityOf, watched } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { graph, metricsOf } from "../parts/graph.js";
import { aside, link, loaded, section, table, webLink } from "../parts/layout.js";
import { momentItem, timeline, withoutRepeats } from "../parts/timeline.js";
import { recentFeedback } from "./graphs.js";
import { instanceTable } from "./instances.js";
import { LiveLog } from "./log.js";

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function statusTab(visit) {
  const { signal, name } = visit;
  /** @type {Loaded<List<TimelineEntry>>} */
  const moments = watched(signal, name, () => get(path`assemblies/${name}/timeline`, { limit: 30 }));
  const feedback = new Resource(signal, () => recentFeedback(name, "5m"), 5);
  const log = new LiveLog(visit, 100);
  return assembly => {
    const outputs = Object.entries(assembly.outputs ?? {});
    const previews = drawPreviews(activityOf(name, assembly.organisation));
    const settings = link(assemblyLink(name, "git"), "Their settings and password");
    return [previews && section("Previews", h("div.sheet.padded", {}, previews), settings), h("div.two", {},
      h("div.column", {},
        section("Instances", instanceTable(assembly, feedback.problem ? {} : feedback.value?.latest),
          aside("Open one to see why it is there")),
        outputs.length > 0
          && section("Outputs", table(outputs, ([key]) => key, { "Name.roomy": ([key]) => key, Value: ([, value]) => webLink(value) })),
        section("Log", log.draw(assembly), link(assemblyLink(name, "log"), "Search and download"))),
      h("div.column", {},
        loaded(feedback, "the graphs", value => metricsOf(value.series).slice(0, 1).map(metric => graph(value, metric, assembly))),
        section("What happened",
          loaded(moments, "the timeline", list => timeline(withoutRepeats(list.items).slice(0, 8).map(moment => momentItem(moment)))),
          link(assemblyLink(name, "history", { show: "everything" }), "Whole history"))))];
  };
}
