// The frame of an assembly's tabs: its state, its buttons and its problems.

import { historyTab } from "../applications/history.js";
import { dotted, drawLive, drawNotices, isNoticed, previewTitle, pullLink } from "../applications/release.js";
import { assemblyLink } from "../base/address.js";
import { get, path, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { activities, activityOf, previewOf, rowOf, watched } from "../base/live.js";
import { condition, instanceWords, plain } from "../base/words.js";
import { consoleTab } from "../console/console.js";
import { deploymentLink } from "../deployments/calls.js";
import { gitLink } from "../git/calls.js";
import { gitTab } from "../git/source.js";
import { button } from "../parts/forms.js";
import { empty, head, link, loaded, state, tabs, webLink } from "../parts/layout.js";
import { drawTroubles } from "../parts/troubles.js";
import { variablesTab } from "../variables/variables.js";
import { dataTables } from "../views/data.js";
import { askRoute, isRoutable, routesTab } from "../views/doors.js";
import { actionButtons, mayChange } from "./actions.js";
import { backupSection } from "./backups.js";
import { drillSection } from "./drills.js";
import { graphsTab } from "./graphs.js";
import { logTab } from "./log.js";
import { policiesTab } from "./policies.js";
import { requestsTab } from "./requests.js";
import { schedulesTab } from "./schedules.js";
import { statusTab } from "./status.js";
import { workflowsTab } from "./workflows.js";

const shownAddresses = 3;

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
function dataTab(visit) {
  const [drawBackups, drawDrills, drawTables] = [backupSection(visit), drillSection(visit), dataTables(visit)];
  return assembly => [drawBackups(assembly), drawDrills(assembly), drawTables()];
}

/** @typedef {[string, string, (visit: Visit) => (assembly: Assembly) => Content]} Part Its address, its title and its view. */

/** @type {Record<string, Part[]>} The tabs, each with its parts. */
const groups = {
  Overview: [["", "Overview", statusTab]],
  History: [["history", "History", historyTab]],
  "Logs and graphs": [["log", "Log", logTab], ["graphs", "Graphs", graphsTab], ["requests", "Requests", requestsTab]],
  Run: [["console", "Console", consoleTab], ["schedules", "Schedules", schedulesTab], ["workflows", "Workflows", workflowsTab]],
  Data: [["data", "Data", dataTab]],
  Settings: [
    ["variables", "Variables", variablesTab], ["routes", "Routes", routesTab], ["git", "Repository and previews", gitTab],
    ["policies", "Policies", policiesTab],
  ],
};
const parts = Object.values(groups).flat();

/** @param {Assembly} assembly @param {string} current */
function drawTabs(assembly, current) {
  const { name, specification, specification: { components } } = assembly;
  /** @type {Record<string, boolean>} */
  const applies = {
    console: mayChange(assembly), routes: components.some(isRoutable), schedules: components.some(each => each.schedule),
    workflows: "workflows" in specification, git: !assembly.copyOf, requests: Boolean(assembly.addresses),
  };
  const shown = Object.entries(groups).map(([title, own]) => ({
    title, links: own.filter(([key]) => applies[key] ?? true).map(([key, text]) => [assemblyLink(name, key), text]),
  })).filter(group => group.links.length > 0);
  const here = assemblyLink(name, current);
  const links = shown.find(group => group.links.some(([href]) => href === here))?.links ?? [];
  return [
    // A tab with one part has that part's title.
    tabs("Application", shown.map(({ title, links: [first, second] }) => second ? [first[0], title] : first), links[0]?.[0] ?? ""),
    links.length > 1 && tabs("Tab", links, here, "minor"),
  ];
}

/** @param {Assembly} assembly */
function drawAddresses(assembly) {
  const { name, addresses = [], copyOf, specification } = assembly;
  if (!addresses.length && !copyOf && specification.components.some(isRoutable)) {
    return h("div", {}, "It has no web address. ",
      mayChange(assembly) && button("Give it one…", () => askRoute(assembly), { class: "bare" }));
  }
  const more = addresses.length - shownAddresses;
  return addresses.length > 0 && h("div.row.addresses", {},
    addresses.slice(0, shownAddresses).map(address => h("span", {}, webLink(address))),
    more > 0 && link(assemblyLink(name, "routes"), `${more} more`));
}

/** @param {Assembly} assembly */
function subtitle(assembly) {
  const { name, organisation, revision, copyOf } = assembly;
  const [summary, found] = [rowOf(name), previewOf(name)];
  return [
    drawAddresses(assembly),
    summary && drawLive(summary, found?.activity ?? activityOf(name, organisation)),
    dotted(state(summary?.tone ?? "idle", condition(assembly)), summary && instanceWords(summary),
      summary?.completed && `${summary.completed} completed`, `revision ${revision}`, organisation !== "default" && organisation,
      copyOf && [found ? "a preview of " : "a trial copy of ", link(assemblyLink(copyOf), copyOf)], pullLink(found?.preview.link)),
  ];
}

/** @param {Assembly} assembly */
function drawNews({ name, organisation }) {
  const preview = previewOf(name)?.preview;
  const isOver = !preview?.deployment || preview.state === "running";
  return h("div.needs", {}, drawNotices(activityOf(name, organisation)),
    !isOver && h("div.need", { class: preview.state === "failed" ? "bad" : "busy" },
      link(deploymentLink({ organisation, assembly: name, number: preview.deployment ?? 0 }),
        `The last push to this preview ${preview.state === "failed" ? "has failed" : "is under way"}`)));
}

/** @param {string} name */
function drawAbsence(name) {
  const pending = activities().find(each => each.assembly === name && each.repository);
  if (pending) return [drawNotices(pending), empty(`${name} is not launched yet. `, link(gitLink(pending), "Show its repository"))];
  return empty(`There is no assembly ${name}, or you may not see it. `,
    link(withQuery("#/logs", { assembly: name }), "Search its kept logs"));
}

/**
 * Waiting is ordinary while an assembly starts or rolls over, so it needs nobody.
 * @param {ClusterProblem[]} findings @param {Assembly} assembly
 */
function troublesOf(findings, { name, organisation, state }) {
  const isTroubled = ["warn", "bad"].includes(rowOf(name)?.tone ?? "");
  return findings
    .filter(({ topic, text }) => text !== state?.rollout && (isTroubled || !["waiting", "state"].includes(topic)))
    .filter(finding => !isNoticed(finding, activityOf(name, organisation)))
    .map(finding => ({ ...finding, severity: ["failing", "not-placed", "engine"].includes(finding.topic) ? "bad" : "warn" }));
}

/**
 * The frame lives as long as the reader stays with the assembly, so a change of tab keeps it and the focus in place.
 * @param {Visit} stay @returns {(visit: Visit) => Draw}
 */
export function assemblyFrame({ signal, name }) {
  /** @type {Loaded<Assembly>} */
  const detail = watched(signal, name, () => get(path`assemblies/${name}`));
  /** @type {Loaded<{findings: ClusterProblem[]}>} */
  const why = watched(signal, name, () => get(path`assemblies/${name}/why`));
  return visit => {
    const [part, , open] = parts.find(([key]) => key === visit.part) ?? parts[0];
    const drawTab = open(visit);
    const title = (found = previewOf(name)) => found ? previewTitle(found.preview) : name;
    return () => [
      head(title(), detail.value && subtitle(detail.value), detail.value && actionButtons(detail.value)),
      detail.problem?.status === 404 ? drawAbsence(name) : loaded(detail, "this application", assembly => [
        drawNews(assembly),
        drawTroubles(troublesOf(why.value?.findings ?? [], assembly), name),
        assembly.state?.rollout && h("p.need", { class: !assembly.state.isRolloutStuck && "busy" }, plain(assembly.state.rollout, name)),
        drawTabs(assembly, part),
        h("div.column", { key: part }, drawTab(assembly)),
      ]),
    ];
  };
}
