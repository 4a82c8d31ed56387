// One history: deployments with their commits, revisions, and the timeline's events.

import { assemblyLink, rememberQuery } from "../base/address.js";
import { getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { activityOf, displayName, previewOf, watched } from "../base/live.js";
import { plain, who } from "../base/words.js";
import { askRollback, mayChange } from "../assembly/actions.js";
import { deploymentLink, onNewGateway } from "../deployments/calls.js";
import { authorOf, lackWords, stateWords, timeTaken, titleOf, tones } from "../deployments/words.js";
import { commitLabel } from "../git/words.js";
import { bind, button, choice, rowButton } from "../parts/forms.js";
import { aside, link, loaded, row } from "../parts/layout.js";
import { withOverview } from "../parts/outages.js";
import { clausesOf } from "../parts/sentences.js";
import { foldedChanges, momentItem, timeItem, timeline, withoutRepeats } from "../parts/timeline.js";
import { dotted, liveTag } from "./release.js";

/** @typedef {{time: string, sketch: Sketch}} Item */

const pageSize = 50;
/** @type {Record<string, string[]>} The kinds of events that each choice shows. */
const eventKinds = { people: ["request"], decisions: ["decision", "placement"], health: ["health", "end"] };
const choices = [
  ["releases", "Releases"], ["everything", "Everything"], ["people", "What people did"], ["decisions", "Decisions"],
  ["health", "Health and exits"],
];
/** @type {Values} */
const causes = {
  launch: "Launched", update: "Updated", scale: "Scaled", policy: "Policies changed", rollback: "Rolled back", cancel: "Update cancelled",
  failure: "The engine rolled back",
};

/** @param {Item[]} items */
const newestFirst = items => timeline(items.sort((a, b) => Date.parse(b.time) - Date.parse(a.time)).map(item => item.sketch));

/** @param {string} show */
const showsReleases = show => !["decisions", "health"].includes(show);

/** @param {TimelineEntry[]} moments @param {string} show @returns {Item[]} */
function eventItems(moments, show, namesAssemblies = false) {
  const wanted = moments.filter(({ kind }) =>
    kind === "revision" ? showsReleases(show) : show === "everything" || eventKinds[show]?.includes(kind));
  return withoutRepeats(wanted).map(moment => ({ time: moment.time, sketch: momentItem(moment, namesAssemblies) }));
}

/** @param {Revision | undefined} revision @param {Assembly | undefined} assembly @param {Content} title @param {Content} details */
function drawRelease(revision, assembly, title, details) {
  const number = revision?.revision;
  const isLive = number !== undefined && number === assembly?.state?.settledRevision;
  const mayRestore = assembly && revision && revision.status !== "current" && !assembly.copyOf && mayChange(assembly);
  return h("div.head", {},
    h("div", {}, title, isLive && [" ", liveTag(assembly)], details, foldedChanges(revision?.changes ?? [])),
    mayRestore && rowButton("Roll back…", `to revision ${number}`, () => askRollback(assembly, revision.revision)));
}

/**
 * @param {Deployment} deployment @param {Revision} [revision] @param {Assembly} [assembly] Without one, the item names its application.
 * @returns {Item}
 */
function deploymentItem(deployment, revision, assembly) {
  const { assembly: name, organisation, number, time, state, reason, endedAt, source: { commit } } = deployment;
  const activity = previewOf(name)?.activity ?? activityOf(name, organisation);
  const href = deploymentLink(deployment);
  const title = [!assembly && [h("b", {}, displayName(name)), " · "], link(href, titleOf(deployment))];
  const details = [
    aside(dotted(stateWords(deployment), commit && commitLabel(commit, activity), authorOf(deployment), `deployment ${number}`,
      deployment.revision && `revision ${deployment.revision}`, endedAt && `took ${timeTaken(deployment)}`)),
    reason && h("div.small.brief", {}, lackWords(reason) ?? clausesOf(plain(reason.text.split("\n")[0], name)).words),
  ];
  return { time, sketch: timeItem(href, time, tones[state] ?? "idle", drawRelease(revision, assembly, title, details)) };
}

/** @param {Revision} revision @param {Assembly} assembly @returns {Item} */
function revisionItem(revision, assembly) {
  const { note, commit, status } = revision;
  const time = note?.time ?? new Date(0).toJSON();
  const deed = note?.restarts ? `Restarted ${note.restarts.join(", ")}` : causes[note?.cause ?? "launch"] ?? note?.cause;
  const isAboutFiles = commit && note && (note.restores || note.commit);
  const title = [
    h("b", {}, deed, isAboutFiles && commit.subject && `${note.restores ? " to" : ":"} “${commit.subject}”`),
    note && note.cause !== "failure" && ` by ${who(note)}`,
  ];
  const details = aside(dotted(isAboutFiles && commitLabel(commit, activityOf(assembly.name, assembly.organisation)),
    `revision ${revision.revision}`, status === "failed" && "failed",
    note?.restores && `restores revision ${note.restores}`, note?.reason));
  const tone = status === "failed" || note?.cause === "failure" ? "bad" : "act";
  return { time, sketch: timeItem(`revision ${revision.revision}`, time, tone, drawRelease(revision, assembly, title, details)) };
}

/** @param {URLSearchParams} query @param {string} usual */
function historyFilter(query, usual) {
  const filter = { show: choices.find(([key]) => key === query.get("show"))?.[0] ?? usual };
  return { filter, drawChoice: () => choice("Show", "show", choices, bind(filter, "show", () => rememberQuery(filter))) };
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function historyTab({ signal, name, query }) {
  const { filter, drawChoice } = historyFilter(query, "releases");
  /** @type {Loaded<[List<Deployment>, List<Revision>, List<TimelineEntry>]>} */
  const lists = watched(signal, name, () => Promise.all([
    onNewGateway(() => getList("deployments", { assembly: name })), getList(path`assemblies/${name}/history`),
    getList(path`assemblies/${name}/timeline`),
  ]));
  return assembly => {
    const url = activityOf(name, assembly.organisation)?.repository?.url;
    return h("section", {},
      h("div.filters", {}, drawChoice(), url && aside("Each push to ", link(assemblyLink(name, "git"), url), " is deployed.")),
      loaded(lists, "the history", ([deployments, revisions, moments]) => {
        const unclaimed = new Map(revisions.items.map(each => [each.revision, each]));
        const deployed = deployments.items.map(deployment => {
          // A destroyed launch of this name had revisions with the same numbers.
          const hasWritten = deployment.changed !== false && deployment.launch === assembly.launch;
          const revision = hasWritten ? unclaimed.get(deployment.revision ?? 0) : undefined;
          unclaimed.delete(revision?.revision ?? 0);
          return deploymentItem(deployment, revision, assembly);
        });
        const releases = [...deployed, ...[...unclaimed.values()].reverse().map(each => revisionItem(each, assembly))];
        const events = eventItems(moments.items.filter(moment => moment.kind !== "revision"), filter.show);
        return newestFirst([...showsReleases(filter.show) ? releases : [], ...events]);
      }));
  };
}

/**
 * The history of all applications. It has only their latest events.
 * @param {Visit} visit @returns {Draw}
 */
export function clusterHistory({ signal, query }) {
  const { filter, drawChoice } = historyFilter(query, "everything");
  let wanted = pageSize;
  /** @type {Loaded<List<Deployment>>} */
  const list = watched(signal, "!", () => onNewGateway(() => getList("deployments", {}, wanted)), 5);
  const more = () => {
    wanted += pageSize;
    list.refresh();
  };
  return () => h("section", {}, h("div.filters", {}, drawChoice(), aside(link("#/git", "All repositories"))),
    withOverview("the history", ({ recent }) => {
      const deployments = showsReleases(filter.show) ? list.value?.items ?? [] : [];
      const written = new Set(deployments.map(each => `${each.assembly} ${each.revision}`));
      const others = recent.filter(each => each.kind !== "revision" || !written.has(`${each.assembly} ${each.revision}`));
      return [
        loaded(list, "the deployments", () => null),
        newestFirst([...deployments.map(each => deploymentItem(each)), ...eventItems(others, filter.show, true)]),
        deployments.length > 0 && list.value?.next && row(button("Older deployments", more)),
      ];
    }));
}
