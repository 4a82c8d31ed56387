// The machines that the engine has made, each with its reason.

import { assemblyLink } from "../base/address.js";
import { change, get, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { ago, assemblyOf, when } from "../base/words.js";
import { ask, report, tell } from "../parts/dialog.js";
import { bind, checkbox, field, rowButton } from "../parts/forms.js";
import { aside, facts, head, link, loaded, nodeLink, section, state, table, warning } from "../parts/layout.js";
import { consoleOutput, machinesTop, refreshSeconds } from "./frame.js";

/** @type {Values} */
const tones = { requested: "busy", booting: "busy", ready: "good", unclaimed: "warn" };

/** @param {PoolMachine} summary */
function machineState({ machine, up }) {
  if (machine.failure) return state("bad", `failed, ${machine.state}`);
  return machine.state === "ready" && !up ? state("warn", "lost") : state(tones[machine.state] ?? "idle", machine.state);
}

/** @param {PoolMachine} summary */
function askDeletion({ machine: { name }, losses, volumes }) {
  ask({
    title: `Delete ${name}?`,
    body: () => [
      losses.map(text => h("p", {}, text)),
      volumes.length > 0 && checkbox("Delete the data of these volumes too", "volumes", { required: true }),
    ],
    verb: "Delete",
    isDangerous: true,
    async submit() {
      await change("POST", path`machines/${name}/delete`, { volumes });
      tell(`The engine drains and deletes ${name}.`);
    },
  });
}

/** @param {PoolMachine} summary */
function machineButtons(summary) {
  const { name, state: stage } = summary.machine;
  const adopt = () => report(change("POST", path`machines/${name}/adopt`), `The engine takes ${name} into its pool.`);
  return [
    stage === "unclaimed" && rowButton("Adopt", name, adopt),
    stage !== "deleting" && rowButton("Delete…", name, () => askDeletion(summary)),
  ];
}

/** @param {PoolMachine[]} machines @param {Content} ifEmpty */
export function machineTable(machines, ifEmpty) {
  return table(machines, each => each.machine.name, {
    "Machine.roomy": ({ machine }) => [
      link(path`#/machines/${machine.name}`, machine.name),
      aside([machine.zone, machine.publicAddress ?? machine.address].filter(Boolean).join(" · ")),
    ],
    State: each => [machineState(each), aside(`made ${ago(each.machine.created)}`)],
    "Why.wide.lead": each => [each.reason, each.note && aside(each.note), consoleOutput(each.machine.failure?.console?.slice(-2))],
    "Instances.number.wide": each => each.instances.length,
    ".actions": machineButtons,
  }, ifEmpty);
}

/** @param {Visit} visit @returns {Draw} */
export function machinesView({ signal }) {
  const filter = { text: "" };
  /** @type {Loaded<List<PoolMachine>>} */
  const machines = new Resource(signal, () => getList("machines"), refreshSeconds);
  /** @type {Loaded<List<PoolSummary>>} */
  const pools = new Resource(signal, () => getList("pools"), refreshSeconds);
  const matches = (/** @type {PoolMachine} */ { machine }) =>
    [machine.name, machine.state, machine.zone, machine.address].join(" ").includes(filter.text.toLowerCase());
  return () => [
    machinesTop("#/machines"),
    pools.value?.items.map(({ pool, problem }) => problem && warning([link(path`#/pools/${pool.name}`, pool.name), ` · ${problem}`])),
    loaded(machines, "the machines", ({ items }) => h("section", {},
      items.length > 0 && h("div.filters", {}, field("Name, state, zone or address", "text", { type: "search", ...bind(filter, "text") })),
      machineTable(items.filter(matches),
        items.length ? "No machine matches." : ["The engine has made no machine. It makes them for ", link("#/pools", "pools"), "."]))),
  ];
}

/** @param {Visit} visit @returns {Draw} */
export function machineView({ signal, name }) {
  /** @type {Loaded<PoolMachine>} */
  const detail = new Resource(signal, () => get(path`machines/${name}`), refreshSeconds);
  return () => [
    head(name, detail.value && [machineState(detail.value), ` · ${detail.value.reason}`], detail.value && machineButtons(detail.value)),
    loaded(detail, "this machine", ({ machine, note, up, instances, volumes }) => [
      note && warning(note),
      facts({
        Pool: link(path`#/pools/${machine.pool}`, machine.pool), Node: up && nodeLink(name), Cloud: machine.cloud, Id: machine.id,
        Size: machine.template.size, Image: machine.template.image, Zone: machine.zone, Address: machine.address,
        "Public address": machine.publicAddress, Made: when(machine.created), Volumes: volumes.join(", "),
        Instances: instances.length > 0 && instances.map(each => h("div", {}, link(assemblyLink(assemblyOf(each)), each))),
      }),
      Boolean(machine.failure?.console?.length) && section("The end of its console", consoleOutput(machine.failure?.console)),
    ]),
  ];
}
