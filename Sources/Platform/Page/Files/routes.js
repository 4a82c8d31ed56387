// Opens the view that an address names. A view is a function that starts its loading and returns how to draw it.

import { organisationView } from "./accounts/organisations.js";
import { peopleView, personView } from "./accounts/people.js";
import { approvalView } from "./accounts/sessions.js";
import { signOnView } from "./accounts/sign-on.js";
import { assemblyFrame } from "./assembly/assembly.js";
import { address } from "./base/address.js";
import { deploymentView } from "./deployments/deployment.js";
import { deploymentsView } from "./deployments/list.js";
import { sourceView, sourcesView } from "./git/source.js";
import { incidentView, incidentsView } from "./incidents/incidents.js";
import { cloudsView } from "./machines/clouds.js";
import { clustersView } from "./machines/clusters.js";
import { machineView, machinesView } from "./machines/machines.js";
import { poolView, poolsView } from "./machines/pools.js";
import { manualView } from "./manual/manual.js";
import { empty, head, link } from "./parts/layout.js";
import { catalogueView } from "./views/catalogue.js";
import { dataView } from "./views/data.js";
import { routesView } from "./views/doors.js";
import { auditView, historyView, requestsView } from "./views/history.js";
import { launchView, updateView } from "./views/launch.js";
import { nodeView, nodesView } from "./views/nodes.js";
import { overviewView } from "./views/overview.js";
import { searchView } from "./views/search.js";

/**
 * Each pattern has its entry of the menu, and its view.
 * @type {[string, string, (visit: Visit) => Draw][]}
 */
const routes = [
  ["assemblies", "#/", overviewView],
  ["assemblies/*/update", "#/", updateView],
  ["launch", "#/", launchView],
  ["git", "#/", sourcesView],
  ["git/*", "#/", sourceView],
  ["deployments", "#/history", deploymentsView],
  ["deployments/*/*", "#/history", deploymentView],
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
  ["catalogue", "#/catalogue", catalogueView],
  ["history", "#/history", historyView],
  ["audit", "#/history", auditView],
  ["requests", "#/history", requestsView],
  ["people", "#/people", peopleView],
  ["people/*", "#/people", personView],
  ["organisations/*", "#/people", organisationView],
  ["account", "#/people", personView],
  ["approve", "#/people", approvalView],
  ["sign-on", "#/people", signOnView],
  ["manual", "#/manual", manualView],
  ["manual/*", "#/manual", manualView],
];

const drawUnknown = () => [head("Not found"), empty("This address leads nowhere. ", link("#/", "Show the assemblies"))];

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
 * @returns {{key: string, menu: string, draw: Draw}}
 */
export function openView() {
  const { section, name, part, query } = address();
  const fitting = [part, part && "*"].map(last => [section, name && "*", last].filter(Boolean).join("/"));
  const route = routes.find(([pattern]) => fitting.includes(pattern));
  const isTab = !route && section === "assemblies" && name !== "";
  if (isTab && frame?.name === name) visiting.abort();
  else closeView();
  visiting = new AbortController();
  const visit = { signal: visiting.signal, name, part, query };
  if (!isTab) return { key: location.hash, menu: route?.[1] ?? "", draw: route?.[2](visit) ?? drawUnknown };
  if (!frame) {
    const staying = new AbortController();
    frame = { name, staying, open: assemblyFrame({ ...visit, signal: staying.signal }) };
  }
  return { key: `assembly ${name}`, menu: "#/", draw: frame.open(visit) };
}
