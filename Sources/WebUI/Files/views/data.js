// Volumes, queues and secrets, of one assembly or of all.

import { call, change, download, getList, path, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf, watched } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { may } from "../base/session.js";
import { assemblyOf, bytes, count, when } from "../base/words.js";
import { confirmLoss, report } from "../parts/dialog.js";
import { rowButton } from "../parts/forms.js";
import { aside, head, loaded, nodeLink, row, section, state, table } from "../parts/layout.js";
import { askImport } from "./imports.js";
import { offsiteSection } from "./offsite.js";
import { registrySection } from "./registries.js";
import { secretSection } from "./secrets.js";

/** @param {string} assembly */
const mayDelete = assembly => may("operator", rowOf(assembly)?.organisation);

/** @param {Volume[]} items */
function volumeTable(items) {
  const remove = (/** @type {Volume} */ { directory, node }) => confirmLoss("Delete", directory,
    `All its files on ${node} are deleted permanently.`, () => change("POST", "volumes/delete", { directories: [directory], node }));
  const exportVolume = async (/** @type {Volume} */ { directory, node }) => {
    const made = await call("POST", path`volumes/${directory}/exports`, { node });
    await download(withQuery(path`volumes/${directory}/exports/${made.id}`, { node: made.node }), `${directory.replace(":", "-")}.tar`);
    return made;
  };
  return table(items, each => `${each.node} ${each.directory}`, {
    Name: each => [each.directory, aside(`${each.kind} on `, nodeLink(each.node), `, since ${when(each.since)}`)],
    "State.name": each => [
      state(each.state === "in-use" ? "good" : each.state === "missing" ? "bad" : "idle", each.state.replace("-", " ")),
      each.until && aside(`until ${when(each.until)}`),
    ],
    "Size.number.wide": each => each.bytes === undefined ? "–" : bytes(each.bytes),
    ".actions": each => each.state !== "deleting" && mayDelete(assemblyOf(each.instance)) && [
      each.kind === "volume" && !["missing", "foreign"].includes(each.state)
        && rowButton("Export", each.directory, () => report(exportVolume(each), "The download has begun.")),
      each.kind === "volume" && each.state === "in-use" && rowButton("Import…", each.directory, () => askImport(each)),
      each.state !== "in-use" && rowButton("Delete…", each.directory, () => remove(each)),
    ],
  }, "No volumes.");
}

/**
 * Each update leaves directories behind, so they are folded away below the volumes.
 * @param {List<Volume>} list
 */
function drawData({ items }) {
  const left = items.filter(each => each.kind !== "volume");
  const size = bytes(left.reduce((sum, each) => sum + (each.bytes ?? 0), 0));
  return [
    volumeTable(items.filter(each => each.kind === "volume")),
    left.length > 0 && h("details", {}, h("summary", {}, `${count(left.length, "leftover directory", "leftover directories")} (${size})`),
      h("div.stack", {}, volumeTable(left))),
  ];
}

/** @param {Queue} listed @param {Group} group */
function drawGroup({ assembly, queue, givenUp }, { name, waiting, open, givenUp: failed }) {
  const release = (/** @type {string} */ how) => change("POST", path`queues/${assembly}/${queue.name}/${how}`, { all: true, group: name });
  return h("div", { key: name }, `${name}: ${waiting} waiting, ${open} open`, failed > 0 && h("details", {},
    h("summary.failed", {}, `${failed} given up`),
    givenUp[name]?.map(message => aside(`Message ${message.position}, after ${count(message.attempts, "attempt")}: ${message.reason}`)),
    mayDelete(assembly) && row(
      rowButton("Retry all", name, () => report(release("retry"), "The messages are tried again.")),
      rowButton("Discard all…", name, () =>
        confirmLoss("Discard", "the messages given up", `The group ${name} will never get them.`, () => release("discard"))))));
}

/** @param {List<Queue>} list */
function queueTable({ items }) {
  const remove = (/** @type {Queue} */ { assembly, queue }) => confirmLoss("Delete", `the queue ${queue.name}`,
    "All its messages and groups are deleted permanently.", () => change("DELETE", path`queues/${assembly}/${queue.name}`));
  return table(items, each => `${each.assembly} ${each.queue.name}`, {
    "Queue.roomy": ({ assembly, queue }) =>
      [`${assembly} · ${queue.name}`, aside(count(queue.next - queue.first, "message"), ", ", bytes(queue.bytes))],
    Groups: each => each.queue.groups.length ? each.queue.groups.map(group => drawGroup(each, group)) : aside("Nobody reads it yet."),
    ".actions": each => mayDelete(each.assembly) && rowButton("Delete…", each.queue.name, () => remove(each)),
  }, "No queues. A queue appears when a component sends its first message.");
}

/** @param {Visit} visit @returns {Draw} */
export function dataTables(visit) {
  const { signal, name: assembly } = visit;
  const drawSecrets = secretSection(visit);
  const volumes = watched(signal, assembly || "*", () => getList("volumes", { assembly }), 5);
  const queues = new Resource(signal, () => getList("queues", { assembly }), 5);
  return () => [
    section("Volumes", loaded(volumes, "the volumes", drawData)), section("Queues", loaded(queues, "the queues", queueTable)),
    drawSecrets(),
  ];
}

/** @param {Visit} visit @returns {Draw} */
export function dataView(visit) {
  const drawTables = dataTables(visit);
  const drawRegistries = registrySection(visit);
  const drawOffsite = offsiteSection(visit);
  return () => [
    head("Data", "Volumes, queues and secrets stay until a person deletes them."), drawOffsite(), drawTables(), drawRegistries(),
  ];
}
