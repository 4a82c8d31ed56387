// The nodes with their room, and one node with its instances.

import { assemblyLink } from "../base/address.js";
import { change, get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { nodes, watched } from "../base/live.js";
import { isAdmin } from "../base/session.js";
import { assemblyOf, bytes, count, figure, plain, shortName, when } from "../base/words.js";
import { lossSection } from "../incidents/status.js";
import { instanceState } from "../assembly/instances.js";
import { ask, confirmLoss, report, tell } from "../parts/dialog.js";
import { bind, checkbox, field, rowButton } from "../parts/forms.js";
import { aside, head, link, loaded, nodeLink, section, state, table, warning } from "../parts/layout.js";
import { withOverview } from "../parts/outages.js";
import { rolloutParts } from "./rollout.js";

const noNodes = "No node has joined yet. Start gulpd with --agent on a machine.";

/** @param {Machine} node */
const nodeState = ({ up, drain, record }) => !up ? state("warn", "lost") : drain ? state("idle", "drained")
  : record.fullDisk ? state("warn", "disk full") : state("good", "up");

/** @param {Machine} node */
const traits = ({ record: { address, zone, labels } }) =>
  [address, zone, ...Object.entries(labels).map(pair => pair.join("="))].filter(Boolean).join(" · ");

/** @param {number} share @param {string} text */
const gauge = (share, text) => [h("meter", { value: Math.min(1, share || 0), "aria-hidden": true }), aside(text)];

/** @param {Machine} node */
const cores = ({ used, record: { capacity } }) =>
  gauge(used.millicores / capacity.millicores, `${figure(used.millicores / 1000)} of ${count(capacity.millicores / 1000, "core")}`);

/** @param {Machine} node */
const memory = ({ used, record: { capacity } }) =>
  gauge(used.memoryBytes / capacity.memoryBytes, `${bytes(used.memoryBytes)} of ${bytes(capacity.memoryBytes)}`);

/**
 * Lists a few nodes, the lost ones first.
 * @param {number} most
 */
export function nodesInBrief(most) {
  return table([...nodes()].sort((a, b) => Number(a.up) - Number(b.up)).slice(0, most), node => node.record.name, {
    Node: node => nodeLink(node.record.name), "State.name": nodeState, Reserved: cores,
  }, noNodes);
}

/** @param {string} name */
function askDrain(name) {
  ask({
    title: `Drain ${name}?`,
    body: () => [
      h("p", {}, "Its instances move to other nodes, and no new ones come. Running jobs stay, and by default instances with volumes."),
      checkbox("Move volumes too, and delete each original when its instance runs on the copy", "withData"),
    ],
    verb: "Drain",
    async submit({ withData }) {
      /** @type {{staying: {instance: string, reason: string}[]}} */
      const { staying } = await change("POST", path`nodes/${name}/drain` + (withData ? "?with-data=true" : ""));
      tell(`${name} is being drained.`, { warnings: staying.map(each => `${each.instance} stays: ${each.reason}`) });
    },
  });
}

/** @param {Machine} node */
function nodeButtons({ up, drain, record: { name } }) {
  const endDrain = () => report(change("DELETE", path`nodes/${name}/drain`), `${name} takes instances again.`);
  return isAdmin() && [
    drain ? rowButton("End drain", name, endDrain) : rowButton("Drain…", name, () => askDrain(name)),
    !up && rowButton("Forget…", name, () => confirmLoss("Forget", name,
      "Do this only for a node that is permanently lost. The cluster stops counting it.", () => change("DELETE", path`nodes/${name}`))),
  ];
}

/** @param {[string, {reason: string}]} refusal */
function drawRefusal([name, { reason }]) {
  const adopt = () => confirmLoss("Adopt", name, "It then works for this cluster, and stops what it runs for the other one.",
    () => change("POST", path`nodes/${name}/adopt`));
  return h("div.need", { key: name }, h("div", {}, h("b", {}, name), ` · ${reason}`), isAdmin() && rowButton("Adopt…", name, adopt));
}

/** @param {Visit} visit @returns {Draw} */
export function nodesView({ signal }) {
  const filter = { text: "" };
  const rollout = rolloutParts(signal);
  /** @type {Loaded<{brake?: {reason: string}, refusals: Record<string, {reason: string}>}>} */
  const cluster = watched(signal, "*", () => get("nodes", { limit: 1 }));
  const matches = (/** @type {Machine} */ node) => `${node.record.name} ${traits(node)}`.toLowerCase().includes(filter.text.toLowerCase());
  return () => [
    head("Nodes", nodes().length > 0 && `${nodes().filter(node => node.up).length} of ${nodes().length} up`, rollout.buttons()),
    rollout.news(),
    cluster.value?.brake && warning(`Nothing is moved: ${cluster.value.brake.reason}`),
    Object.entries(cluster.value?.refusals ?? {}).map(drawRefusal),
    withOverview("the nodes", () => h("section", {},
      h("div.filters", {}, field("Name, zone or label", "text", { type: "search", ...bind(filter, "text") })),
      table(nodes().filter(matches), node => node.record.name, {
        Node: node => [nodeLink(node.record.name), h("div.wide", {}, aside(traits(node)))],
        "State.name": nodeState,
        "Cores reserved": cores,
        "Memory reserved.wide": memory,
        "Instances.number.wide": node => node.instances,
        "Build.wide": nodes().some(node => node.record.system)
          && (({ record: { system } }) => [system?.build, system?.needsReboot && aside("waits for a reboot")]),
        ".actions": isAdmin() && nodeButtons,
      }, filter.text ? "No node matches." : noNodes))),
  ];
}

/** @param {Visit} visit @returns {Draw} */
export function nodeView({ signal, name }) {
  /** @type {Loaded<{node: Machine, instances: Instance[]}>} */
  const detail = watched(signal, "*", () => get(path`nodes/${name}`));
  const drawLoss = lossSection(signal, name);
  return () => {
    const known = detail.value?.node;
    return [
      head(name, known && [nodeState(known), ` · ${traits(known)} · version ${known.record.version}`], known && nodeButtons(known)),
      loaded(detail, "this node", ({ node, instances }) => [
        node.up && node.record.fullDisk && warning(`The disk at ${node.record.fullDisk.path} is nearly out of `
          + `${node.record.fullDisk.lacksInodes ? "inodes" : "space"}, so it takes no new instances.`),
        node.drain && warning(`${node.drain.by ?? "Somebody"} drained it ${when(node.drain.since)}, so it takes no new instances.`),
        h("div.halves", {},
          section("Cores reserved", h("div.sheet.padded", {}, cores(node))),
          section("Memory reserved", h("div.sheet.padded", {}, memory(node)))),
        section("Instances", table(instances, each => each.instance, {
          "Instance.roomy": ({ instance }) => link(assemblyLink(assemblyOf(instance)), `${assemblyOf(instance)} · ${shortName(instance)}`),
          "State.name": instanceState,
          "Why here.wide": each => aside(plain(each.placement ?? "", assemblyOf(each.instance))),
        }, "None of your instances is here.")),
        node.up && drawLoss(),
      ]),
    ];
  };
}
