// The cluster in one line and in a few facts, and the forecast for the loss of one node.

import { get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { activityOf, live, nodes, rowOf } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { ago, count } from "../base/words.js";
import { drillLines } from "../parts/drills.js";
import { aside, link, loaded, section, state } from "../parts/layout.js";
import { drawTroubles } from "../parts/troubles.js";

const shownRows = 3;

/** @param {Content[]} rows @param {Content} ifNone */
function first(rows, ifNone) {
  if (!rows.length) return ifNone;
  return [rows.slice(0, shownRows).map(each => h("div", {}, each)),
    rows.length > shownRows && aside(`and ${rows.length - shownRows} more`)];
}

/** @param {ClusterStatus["backups"][number]} backup */
function drawBackup({ instance, time, hasFailed, isOwn, isBehind }) {
  const text = isOwn ? `${instance?.replace(/\.0$/, "")}: ${time ? `up to ${ago(time)}` : "not known yet"}`
    : `${instance ?? "The cluster"}: ${time ? ago(time) : "none yet"}`;
  return state(hasFailed || isBehind ? "bad" : time ? "good" : "warn", `${text}${hasFailed ? ", then failed" : ""}`);
}

/** @param {ClusterStatus} status */
export function drawStatus(status) {
  const { incidents, channels, failingChannels, addresses, addressProblems, domain, backups, withoutBackup = [], outlook } = status;
  const fact = (/** @type {string} */ title, /** @type {Content} */ content) => h("div", {}, h("dt", {}, title), h("dd", {}, content));
  const open = incidents.map(each =>
    state(each.silencedUntil || each.recoveredAt ? "idle" : "bad", link(path`#/incidents/${each.id}`, each.title)));
  const drills = (status.drills ?? []).flatMap(each => drillLines(each, `${each.assembly ?? "The cluster"}: `));
  const unsaved = withoutBackup.map(name => state("warn", `${name}: no backup`));
  return h("dl.sheet.padded.status", { "aria-label": "The cluster's status" },
    fact("Incidents", [
      first(open, state("good", "None open")),
      channels === 0 && aside("Nobody is told. ", link("#/incidents", "Add a channel")),
      failingChannels.length > 0 && aside(link("#/incidents", `${count(failingChannels.length, "channel")} failing`)),
    ]),
    fact("Address", [first(addresses, "No node is an ingress node"), domain && aside(`*.${domain}`)]),
    addressProblems && fact("Network", first(addressProblems.map(text => state("warn", text)), "")),
    fact("Last backups", [first(backups.map(drawBackup), "None are set up"), first(unsaved, "")]),
    drills.length > 0 && fact("Drills", first(drills, "")),
    fact("If a machine is lost",
      outlook ? state(outlook.risks.length ? "warn" : "good", `The cluster ${outlook.summary}.`) : "Being computed…"));
}

/** @param {AbortSignal} signal @returns {Loaded<ClusterStatus>} */
export const clusterStatus = signal => new Resource(signal, () => get("status"), 10);

/** The problems that no application's row shows. */
export const clusterTroubles = () => (live.overview?.problems ?? []).filter(each => !each.assembly || !rowOf(each.assembly));

/**
 * Whether an application's row tells of the incident, as it does of a failed push or deployment.
 * @param {Incident} incident
 */
const isInRow = ({ kind, name = "", organisation = "" }) =>
  kind === "push-failed" || (kind === "rolled-back" && Boolean(activityOf(name, organisation)?.deployment?.endedAt));

/**
 * Lists the other faults that need a person.
 * @param {ClusterStatus} status @returns {Content[]}
 */
function faultsOf({ incidents, failingChannels, addressProblems = [], backups }) {
  const open = incidents.filter(each => !each.silencedUntil && !each.recoveredAt && !isInRow(each));
  const failing = backups.filter(each => each.hasFailed || each.isBehind).length;
  return [
    ...open.map(each => link(path`#/incidents/${each.id}`, each.title)), ...addressProblems,
    ...failing ? [link("#/cluster", `${count(failing, "backup has", "backups have")} failed or fallen behind`)] : [],
    ...failingChannels.length ? [link("#/incidents", `${count(failingChannels.length, "channel")} failing`)] : [],
  ];
}

/**
 * The cluster is one line until something needs a person.
 * @param {AbortSignal} signal @returns {Draw}
 */
export function clusterLine(signal) {
  const status = clusterStatus(signal);
  return () => {
    const [known, troubles] = [status.problem ? undefined : status.value, clusterTroubles()];
    const faults = known ? faultsOf(known) : [];
    const words = [
      `${nodes().filter(node => node.up).length} of ${count(nodes().length, "node")} up`,
      known && (known.incidents.length ? count(known.incidents.length, "open incident") : "no open incidents"),
      known?.withoutBackup?.length && `${count(known.withoutBackup.length, "service")} with data and no backup`,
      status.problem && "its incidents are not known",
    ];
    const tone = faults.length + troubles.length > 0 ? "bad" : !known ? "idle" : known.withoutBackup?.length ? "warn" : "good";
    return live.overview && [
      h("p.cluster-line.quiet", {}, h("span.state", { class: tone }), link("#/cluster", "Cluster"),
        `: ${words.filter(Boolean).join(", ")}`),
      drawTroubles(troubles),
      faults.length > 0 && h("div.need.bad", {}, h("div", {}, first(faults, ""))),
    ];
  };
}

/** @param {LossForecast} forecast */
function drawForecast({ voters, votersLeft, keepsQuorum, keepsEngine, keepsDoor, deadAddresses, moves,
  stranded, machines, routes, volumes, backups, copies = [] }) {
  const fact = (/** @type {string} */ title, /** @type {(string | false)[]} */ lines, none = "") => {
    const shown = lines.filter(Boolean);
    return (shown.length > 0 || none) && [h("dt.quiet", {}, title),
      h("dd", {}, shown.length ? shown.map(line => h("div", {}, line)) : none)];
  };
  return h("dl.sheet.padded.facts", {},
    fact("Store", [`${keepsQuorum ? "Keeps" : "Loses"} its quorum, with ${votersLeft} of ${count(voters, "voter")}`]),
    fact("Engine", [!keepsEngine && "None is left, so nothing moves"]),
    fact("Moves", moves.map(each => `${each.instance} to ${each.to}`), "Nothing"),
    fact("Stays down", stranded.map(each => `${each.instance}${each.getsMachine ? ", until a new machine has joined" : ""}: ${each.text}`)),
    fact("Buys", machines.map(each => `${count(each.count, "machine")} of size ${each.size} for the pool ${each.pool}`)),
    fact("Routes", [
      !keepsDoor && "No ingress node is left", ...deadAddresses.map(each => `${each} is in DNS, and leads nowhere`),
      ...routes.map(each => `${each.address} ${each.staysDark ? "stays dark" : "is dark until its instances have moved"}`),
    ], "None goes dark"),
    fact("Data", [
      ...volumes.map(({ volume, lastBackup }) =>
        `${volume} loses ${lastBackup ? `all since its backup ${ago(lastBackup)}` : "everything: it has no backup elsewhere"}`),
      ...backups.map(each => `${each} loses its backups`),
    ], "None is lost"),
    fact("Copies", copies.map(each => `The volumes of ${each} have copies on other nodes`)));
}

/** @param {AbortSignal} signal @param {string} node @returns {Draw} */
export function lossSection(signal, node) {
  /** @type {Loaded<LossForecast>} */
  const forecast = new Resource(signal, () => get("what-if", { lose: node }), 60);
  return () => section("If it was lost now", loaded(forecast, "the forecast", drawForecast));
}
