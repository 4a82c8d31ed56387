// Opens the view that an address names. A view is a function that starts its loading and returns how to draw it.

import { organisationView } from "./accounts/organisations.js";
import { peopleView, personView } from "./accounts/people.js";
import { approvalView } from "./accounts/sessions.js";
import { signOnView } from "./accounts/sign-on.js";
import { overviewView } from "./applications/overview.js";
import { assemblyFrame } from "./assembly/assembly.js";
import { address } from "./base/address.js";
import { isAdmin } from "./base/session.js";
import { deploymentView } from "./deployments/deployment.js";
import { sourceView, sourcesView } from "./git/source.js";
import { incidentView, incidentsView } from "./incidents/incidents.js";
import { cloudsView } from "./machines/clouds.js";
import { clustersView } from "./machines/clusters.js";
import { machineView, machinesView } from "./machines/machines.js";
import { poolView, poolsView } from "./machines/pools.js";
import { manualView } from "./manual/manual.js";
import { empty, head, link } from "./parts/layout.js";
import { catalogueView } from "./views/catalogue.js";
import { clusterView } from "./views/cluster.js";
import { dataView } from "./views/data.js";
import { routesView } from "./views/doors.js";
import { auditView, historyView, requestsView } from "./views/history.js";
import { launchView, updateView } from "./views/launch.js";
import { nodeView, nodesView } from "./views/nodes.js";
import { searchView } from "./views/search.js";

/**
 * The menu's groups, each with its places. A group's link leads to its first place.
 * @returns {[string, string[][]][]}
 */
const menu = () => [
  ["Applications", [["#/", "Applications"]]],
  ["Activity", [["#/history", "History"], ["#/logs", "Logs"], ["#/audit", "Who did what"], ["#/requests", "Requests"]]],
  ["Cluster", [
    ["#/cluster", "Status"], ["#/incidents", "Incidents"], ["#/nodes", "Nodes"], ...isAdmin() ? [["#/machines", "Machines"]] : [],
    ["#/routes", "Routes"], ["#/data", "Data"],
  ]],
  ["People", [["#/people", "People"]]],
  ["Manual", [["#/manual", "Manual"]]],
];

/** @param {string} place */
export function menuOf(place) {
  const places = menu().find(([, own]) => own.some(([href]) => href === place))?.[1] ?? [];
  return { groups: menu().map(([title, [[href]]]) => [href, title]), group: places[0]?.[0] ?? "", places };
}

/**
 * The addresses that earlier releases had, each with the one that shows the same now.
 * @type {[RegExp, string][]}
 */
const moved = [
  [/^#\/deployments\/?(\?.*)?$/, "#/history?show=releases"],
  [/^(#\/assemblies\/[^/?]+)\/(deployments|revisions)\b.*/, "$1/history"],
  [/^(#\/assemblies\/[^/?]+)\/timeline\b.*/, "$1/history?show=everything"],
];

/**
 * Each pattern has its place in the menu, and its view.
 * @type {[string, string, (visit: Visit) => Draw][]}
 */
const routes = [
  ["assemblies", "#/", overviewView],
  ["assemblies/*/update", "#/", updateView],
  ["launch", "#/", launchView],
  ["git", "#/", sourcesView],
  ["git/*", "#/", sourceView],
  ["deployments/*/*", "#/", deploymentView],
  ["cluster", "#/cluster", clusterView],
  ["incidents", "#/incidents", incidentsView],
  ["incidents/*", "#/incidents", incidentView],
  ["routes", "#/routes", routesView],
  ["nodes", "#/nodes", nodesView],
  ["nodes/*", "#/nodes", nodeView],
  ["machines", "#/machines", machinesView],
  ["machines/*", "#/machines", machineView],
  ["pools", "#/machines", poolsView],
  ["pools/*", "#/machines", poolView],
  ["clouds", "#/machines", cloudsView],
  ["clusters", "#/machines", clustersView],
  ["logs", "#/logs", searchView],
  ["data", "#/data", dataView],
  ["catalogue", "#/", catalogueView],
  ["history", "#/history", historyView],
  ["audit", "#/audit", auditView],
  ["requests", "#/requests", requestsView],
  ["people", "#/people", peopleView],
  ["people/*", "#/people", personView],
  ["organisations/*", "#/people", organisationView],
  ["account", "#/people", personView],
  ["approve", "#/people", approvalView],
  ["sign-on", "#/people", signOnView],
  ["manual", "#/manual", manualView],
  ["manual/*", "#/manual", manualView],
];

const drawUnknown = () => [head("Not found"), empty("This address leads nowhere. ", link("#/", "Show the applications"))];

let visiting = new AbortController();
/** @type {{name: string, staying: AbortController, open: (visit: Visit) => Draw} | undefined} */
let frame;

/** Ends the loading and the streams of the open view. */
export function closeView() {
  visiting.abort();
  frame?.staying.abort();
  frame = undefined;
}

/**
 * Views with the same key share their elements.
 * @returns {{key: string, place: string, draw: Draw}}
 */
export function openView() {
  const [old, present] = moved.find(([pattern]) => pattern.test(location.hash)) ?? [];
  if (old && present) history.replaceState(null, "", location.hash.replace(old, present));
  const { section, name, part, query } = address();
  const fitting = [part, part && "*"].map(last => [section, name && "*", last].filter(Boolean).join("/"));
  const route = routes.find(([pattern]) => fitting.includes(pattern));
  const isTab = !route && section === "assemblies" && name !== "";
  if (isTab && frame?.name === name) visiting.abort();
  else closeView();
  visiting = new AbortController();
  const visit = { signal: visiting.signal, name, part, query };
  if (!isTab) return { key: location.hash, place: route?.[1] ?? "", draw: route?.[2](visit) ?? drawUnknown };
  if (!frame) {
    const staying = new AbortController();
    frame = { name, staying, open: assemblyFrame({ ...visit, signal: staying.signal }) };
  }
  return { key: `assembly ${name}`, place: "#/", draw: frame.open(visit) };
}
