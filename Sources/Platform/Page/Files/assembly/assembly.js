// The frame of an assembly's tabs: its state, its buttons and its problems.

import { assemblyLink } from "../base/address.js";
import { get, path, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf, watched } from "../base/live.js";
import { condition, count, plain, when, who } from "../base/words.js";
import { consoleTab } from "../console/console.js";
import { deploymentsTab } from "../deployments/list.js";
import { gitTab } from "../git/source.js";
import { empty, head, link, loaded, state, tabs, webLink } from "../parts/layout.js";
import { drawTroubles } from "../parts/troubles.js";
import { variablesTab } from "../variables/variables.js";
import { dataTables } from "../views/data.js";
import { isRoutable, routesTab } from "../views/doors.js";
import { actionButtons, mayChange } from "./actions.js";
import { backupSection } from "./backups.js";
import { drillSection } from "./drills.js";
import { graphsTab } from "./graphs.js";
import { logTab } from "./log.js";
import { revisionsTab, timelineTab } from "./past.js";
import { policiesTab } from "./policies.js";
import { schedulesTab } from "./schedules.js";
import { statusTab } from "./status.js";
import { workflowsTab } from "./workflows.js";

const shownAddresses = 3;

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
function dataTab(visit) {
  const [drawBackups, drawDrills, drawTables] = [backupSection(visit), drillSection(visit), dataTables(visit)];
  return assembly => [drawBackups(assembly), drawDrills(assembly), drawTables()];
}

/** @type {[string, string, (visit: Visit) => (assembly: Assembly) => Content][]} */
const parts = [
  ["", "Status", statusTab], ["log", "Log", logTab], ["console", "Console", consoleTab], ["variables", "Variables", variablesTab],
  ["routes", "Routes", routesTab], ["graphs", "Graphs", graphsTab], ["policies", "Policies", policiesTab],
  ["schedules", "Schedules", schedulesTab], ["data", "Data", dataTab], ["timeline", "Timeline", timelineTab],
  ["deployments", "Deployments", deploymentsTab], ["revisions", "Revisions", revisionsTab], ["git", "Git", gitTab],
  ["workflows", "Workflows", workflowsTab],
];

/** @param {Assembly} assembly */
function partsOf(assembly) {
  const { specification, specification: { components } } = assembly;
  /** @type {Record<string, boolean>} */
  const applies = {
    console: mayChange(assembly), routes: components.some(isRoutable), schedules: components.some(each => each.schedule),
    workflows: "workflows" in specification, git: !assembly.copyOf,
  };
  return parts.filter(([key]) => applies[key] ?? true);
}

/** @param {Assembly} assembly */
function drawAddresses({ name, addresses = [] }) {
  const more = addresses.length - shownAddresses;
  return addresses.length > 0 && h("div.row.addresses", {},
    addresses.slice(0, shownAddresses).map(address => h("span", {}, webLink(address))),
    more > 0 && link(assemblyLink(name, "routes"), `${more} more`));
}

/** @param {Assembly} assembly */
function subtitle(assembly) {
  const { name, organisation, revision, copyOf, specification: { revision: note } } = assembly;
  const summary = rowOf(name);
  return [
    drawAddresses(assembly),
    state(summary?.tone ?? "idle", condition(assembly)),
    summary && ` · ${summary.running} of ${count(summary.instances - (summary.completed ?? 0), "instance")}`,
    summary?.completed ? ` · ${summary.completed} completed` : "",
    ` · revision ${revision}`, note?.by && note.cause !== "failure" && ` by ${who(note)}`, note && `, ${when(note.time)}`,
    organisation !== "default" && ` · ${organisation}`,
    copyOf && [" · a trial copy of ", link(assemblyLink(copyOf), copyOf)],
  ];
}

/**
 * Waiting is ordinary while an assembly starts or rolls over, so it needs nobody.
 * @param {ClusterProblem[]} findings @param {Assembly} assembly
 */
function troublesOf(findings, { name, state }) {
  const isTroubled = ["warn", "bad"].includes(rowOf(name)?.tone ?? "");
  return findings
    .filter(({ topic, text }) => text !== state?.rollout && (isTroubled || !["waiting", "state"].includes(topic)))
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
    return () => [
      head(name, detail.value && subtitle(detail.value), detail.value && actionButtons(detail.value)),
      detail.problem?.status === 404
        ? empty(`There is no assembly ${name}, or you may not see it. `,
          link(withQuery("#/logs", { assembly: name }), "Search its kept logs"))
        : loaded(detail, "this assembly", assembly => [
          drawTroubles(troublesOf(why.value?.findings ?? [], assembly), name),
          assembly.state?.rollout && h("p.need", { class: !assembly.state.isRolloutStuck && "busy" }, plain(assembly.state.rollout, name)),
          tabs("Assembly", partsOf(assembly).map(([key, title]) => [assemblyLink(name, key), title]), assemblyLink(name, part)),
          h("div.column", { key: part }, drawTab(assembly)),
        ]),
    ];
  };
}
