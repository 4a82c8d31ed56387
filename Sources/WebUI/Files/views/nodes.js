// The nodes with their use and their reservations, and one node with its instances.

import { assemblyLink } from "../base/address.js";
import { change, get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { nodes, watched } from "../base/live.js";
import { isAdmin } from "../base/session.js";
import { assemblyOf, plain, shortName, when } from "../base/words.js";
import { lossSection } from "../incidents/status.js";
import { instanceState } from "../assembly/instances.js";
import { ask, confirmLoss, report, tell } from "../parts/dialog.js";
import { bind, button, checkbox, field, rowButton } from "../parts/forms.js";
import { aside, head, link, loaded, nodeLink, section, state, table, warning } from "../parts/layout.js";
import { withOverview } from "../parts/outages.js";
import { rolloutParts } from "./rollout.js";
import { askRetirement, askServer, drawSeats } from "./servers.js";
import { nodeUsage, reservedCores } from "./usage.js";

const noNodes = "No node has joined yet. An admin can add a server under Nodes.";

/** @param {Machine} node */
const nodeState = ({ up, drain, record }) => !up ? state("warn", "lost") : drain ? state("idle", "drained")
  : record.fullDisk ? state("warn", "disk full") : state("good", "up");

/** @param {Machine} node */
const traits = ({ record: { address, zone, labels } }) =>
  [address, zone, ...Object.entries(labels).map(pair => pair.join("="))].filter(Boolean).join(" · ");

/**
 * Lists a few nodes, the lost ones first.
 * @param {number} most
 */
export function nodesInBrief(most) {
  return table([...nodes()].sort((a, b) => Number(a.up) - Number(b.up)).slice(0, most), node => node.record.name, {
    Node: node => nodeLink(node.record.name), "State.name": nodeState, Reserved: node => reservedCores(node, ""),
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
  const usage = nodeUsage(signal);
  /** @type {Loaded<{brake?: {reason: string}, refusals: Record<string, {reason: string}>} & Parameters<typeof drawSeats>[0]>} */
  const cluster = watched(signal, "*", () => get("nodes", { limit: 1 }));
  const matches = (/** @type {Machine} */ node) => `${node.record.name} ${traits(node)}`.toLowerCase().includes(filter.text.toLowerCase());
  return () => [
    head("Nodes", nodes().length > 0 && `${nodes().filter(node => node.up).length} of ${nodes().length} up`, rollout.buttons(),
      isAdmin() && button("Add a server…", askServer)),
    rollout.news(),
    isAdmin() && cluster.value && drawSeats(cluster.value),
    cluster.value?.brake && warning(`Nothing is moved: ${cluster.value.brake.reason}`),
    Object.entries(cluster.value?.refusals ?? {}).map(drawRefusal),
    withOverview("the nodes", () => h("section", {},
      h("div.filters", {}, field("Name, zone or label", "text", { type: "search", ...bind(filter, "text") })),
      table(nodes().filter(matches), node => node.record.name, {
        Node: node => [nodeLink(node.record.name), h("div.wide", {}, aside(traits(node)))],
        "State.name": nodeState,
        Cores: usage.cores,
        "Memory.wide": usage.memory,
        "Disk.wide": usage.disk,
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
  const usage = nodeUsage(signal);
  const card = (/** @type {string} */ title, /** @type {Content} */ gauges) => section(title, h("div.sheet.padded", {}, gauges));
  return () => {
    const known = detail.value?.node;
    return [
      head(name, known && [nodeState(known), ` · ${traits(known)} · version ${known.record.version}`], known && nodeButtons(known),
        known && isAdmin() && rowButton("Retire…", name, () => askRetirement(name))),
      loaded(detail, "this node", ({ node, instances }) => [
        node.up && node.record.fullDisk && warning(`The disk at ${node.record.fullDisk.path} is nearly out of `
          + `${node.record.fullDisk.lacksInodes ? "inodes" : "space"}, so it takes no new instances.`),
        node.drain && warning(`${node.drain.by ?? "Somebody"} drained it ${when(node.drain.since)}, so it takes no new instances.`),
        h("div.cards", {}, card("Cores", usage.cores(node)), card("Memory", usage.memory(node)), card("Disk", usage.disk(node))),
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
