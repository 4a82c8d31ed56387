// The pools, and the form that makes or changes one.

import { call, change, get, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { bytes, count, when } from "../base/words.js";
import { ask, confirmLoss, report, tell } from "../parts/dialog.js";
import { button, checkbox, choice, field, rowButton } from "../parts/forms.js";
import { aside, facts, head, link, loaded, section, state, table, warning } from "../parts/layout.js";
import { consoleOutput, items, machinesTop, pairs, readPairs, refreshSeconds } from "./frame.js";
import { machineTable } from "./machines.js";

/** @param {number} seconds */
const duration = seconds => seconds % 60 ? `${seconds}s` : `${seconds / 60}m`;

/** @param {Pool} pool */
const sizeOf = ({ template, capacity }) =>
  `${template.size} · ${count(capacity.millicores / 1000, "core")}, ${bytes(capacity.memoryBytes)}`;

/** @param {PoolSummary} summary */
const census = ({ counts }) => Object.entries(counts).map(([name, number]) => `${number} ${name}`).join(", ") || "none";

/**
 * The texts of the form, by the names of the API.
 * @param {Pool} [pool] @returns {Values}
 */
function textsOf(pool) {
  const { size = "", image = "", diskBytes = 0, labels = {}, mayVote = false, isPublic = false } = pool?.template ?? {};
  return {
    size, image, disk: diskBytes % 2 ** 30 ? String(diskBytes) : diskBytes ? `${diskBytes / 2 ** 30}GiB` : "",
    minimum: String(pool?.minimum ?? ""), maximum: String(pool?.maximum ?? ""), zones: pool?.zones.join(", ") ?? "",
    isPublic: isPublic ? "on" : "",
    labels: pairs(labels).join(", "), voters: mayVote ? "on" : "", services: pool?.template.services.join(", ") ?? "",
    idleTimeout: duration(pool?.idleSeconds ?? 600), joinTimeout: duration(pool?.joinSeconds ?? 900),
    lostTimeout: duration(pool?.lostSeconds ?? 300),
  };
}

/** @type {Record<string, ((text: string) => unknown) | undefined>} */
const readers = {
  minimum: Number, maximum: Number, zones: items, services: items, voters: Boolean, labels: text => readPairs(items(text)),
  isPublic: Boolean, image: text => text || "default", disk: text => text || "default",
};

/**
 * Only the edited fields are sent, so the form undoes nobody else's change.
 * @param {Values} before @param {Values} typed
 */
function editedFields(before, typed) {
  const edited = Object.keys(before).map(name => [name, (typed[name] ?? "").trim()]).filter(([name, text]) => text !== before[name]);
  return Object.fromEntries(edited.map(([name, text]) => [name, readers[name]?.(text) ?? text]));
}

/** @param {string} name @param {object} fields */
async function savePool(name, fields) {
  const save = async () => tell(`The pool ${name} is set.`, await change("POST", path`pools/${name}/set`, fields));
  /** @type {{replaces: string[]}} */
  const { replaces } = await call("POST", path`pools/${name}/plan`, fields);
  if (!replaces.length) return save();
  confirmLoss("Replace", count(replaces.length, "machine"),
    "This change needs new machines. The engine drains and deletes the old ones; a machine with a volume stays.", save);
}

/** @param {Pool | undefined} pool @param {string[]} clouds */
function askPool(pool, clouds = []) {
  const texts = textsOf(pool);
  /** @param {string} label @param {string} name @param {string} [hint] @param {object} [props] */
  const text = (label, name, hint, props) => field(label, name, { value: texts[name], ...props }, hint);
  const number = { type: "number", min: 0, required: true };
  ask({
    title: pool ? `Change ${pool.name}` : "Add a pool",
    body: () => [
      !pool && [field("Name", "title", { required: true }), choice("Cloud", "cloud", clouds)],
      text("Size", "size", "One of the cloud's types of machine.", { required: Boolean(pool), placeholder: "the cloud's default" }),
      h("div.halves", {}, text("Minimum", "minimum", "", number), text("Maximum", "maximum", "", number)),
      text("Zones", "zones", "With commas between. Without any, the cloud chooses."),
      h("details", {}, h("summary", {}, "Image, disk, labels, voters and times"), h("div.stack", {},
        text("Image", "image", "", { placeholder: "the newest Debian 13" }), text("Disk", "disk", "Such as 40GiB."),
        text("Labels", "labels", "NAME=VALUE, with commas between."),
        checkbox("The machines may vote in the store, and hold its keys", "voters", { checked: Boolean(texts.voters) }),
        pool?.template.labels.door === "true"
          && checkbox("The firewall is open for the routes of these ingress nodes", "isPublic", { checked: Boolean(texts.isPublic) }),
        text("Services", "services", "For voters: engine, gateway, analytics."),
        text("Idle timeout", "idleTimeout", "A machine without instances is deleted after this time."),
        text("Join timeout", "joinTimeout", "A machine that has not joined is replaced after this time."),
        text("Lost timeout", "lostTimeout", "A machine whose node is lost is replaced after this time."))),
    ],
    verb: pool ? "Save" : "Add",
    submit: typed => savePool(pool?.name ?? typed.title.trim(), { cloud: typed.cloud, ...editedFields(texts, typed) }),
  });
}

/** @param {PoolDetail} detail */
function askRemoval({ summary: { pool: { name } }, effects }) {
  ask({
    title: `Remove the pool ${name}?`,
    body: () => effects.length ? h("ul", {}, effects.map(text => h("li", {}, text))) : h("p", {}, "It has no machine."),
    verb: "Remove",
    isDangerous: true,
    async submit() {
      await change("DELETE", path`pools/${name}`);
      location.hash = "#/pools";
    },
  });
}

/** @param {Visit} visit @returns {Draw} */
export function poolsView({ signal }) {
  /** @type {Loaded<List<PoolSummary>>} */
  const pools = new Resource(signal, () => getList("pools"), refreshSeconds);
  /** @type {Loaded<List<CloudSummary>>} */
  const clouds = new Resource(signal, () => getList("clouds"));
  const names = () => clouds.value?.items.map(each => each.cloud.name) ?? [];
  return () => [
    machinesTop("#/pools", names().length > 0 && button("Add a pool…", () => askPool(undefined, names()), { class: "main" })),
    loaded(pools, "the pools", list => table(list.items, each => each.pool.name, {
      "Pool.roomy": ({ pool }) => [link(path`#/pools/${pool.name}`, pool.name), aside(pool.cloud)],
      "Size.wide": ({ pool }) => sizeOf(pool),
      "Machines.lead": each => [state(each.problem ? "bad" : "good", census(each)), each.problem && aside(each.problem)],
      "Bounds.name.wide": ({ pool }) => `${pool.minimum} to ${pool.maximum}`,
      ".actions": ({ pool }) => rowButton("Change…", pool.name, () => askPool(pool)),
    }, ["No pools. A pool adds machines when instances wait, and deletes idle ones. It needs a ", link("#/clouds", "cloud"), "."])),
  ];
}

/** @param {PoolSummary} summary */
function drawFailures({ status, failures }) {
  const cards = status.failures.map((failure, index) =>
    h("div.need.bad", {}, h("div", {}, `${when(failure.time)} · ${failures[index]}`, consoleOutput(failure.console))));
  return cards.length > 0 && section("Recent failures", cards.reverse());
}

/** @param {PoolDetail} detail */
function poolButtons(detail) {
  const { pool, status } = detail.summary;
  const release = () => report(change("POST", path`pools/${pool.name}/set`, {}), "The engine tries again.");
  return [
    status.brakedAt === pool.generation && button("Release the brake", release),
    button("Change…", () => askPool(pool)), button("Remove…", () => askRemoval(detail), { class: "danger" }),
  ];
}

/** @param {Visit} visit @returns {Draw} */
export function poolView({ signal, name }) {
  /** @type {Loaded<PoolDetail>} */
  const detail = new Resource(signal, () => get(path`pools/${name}`), refreshSeconds);
  return () => [
    head(name, detail.value && `A pool in ${detail.value.summary.pool.cloud}`, detail.value && poolButtons(detail.value)),
    loaded(detail, "this pool", ({ summary, summary: { pool }, machines }) => {
      const texts = textsOf(pool);
      return [
        summary.problem && warning(summary.problem),
        facts({
          Bounds: `${pool.minimum} to ${count(pool.maximum, "machine")}`, Size: sizeOf(pool), Image: texts.image, Disk: texts.disk,
          Zones: texts.zones, Labels: texts.labels, Role: texts.voters ? "voters" : "workers", Services: texts.services,
          Timeouts: `idle ${texts.idleTimeout} · join ${texts.joinTimeout} · lost ${texts.lostTimeout}`,
        }),
        section("Machines", machineTable(machines, "It has no machine.")),
        drawFailures(summary),
      ];
    }),
  ];
}
