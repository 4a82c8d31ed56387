// The backups of an assembly's volumes, and their restore.

import { change, get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { nodes, watched } from "../base/live.js";
import { ago, clock, count, day, plain, shortName, when } from "../base/words.js";
import { ask, report, tell } from "../parts/dialog.js";
import { button, choice, field, rowButton } from "../parts/forms.js";
import { aside, help, loaded, row, section, state, table } from "../parts/layout.js";
import { askDump } from "../views/imports.js";
import { mayChange } from "./actions.js";
import { askBackups } from "./backup-settings.js";

/**
 * @typedef {{instance: string, node?: string, schedule: string, to: string, next?: string, backups: string[], isRunning: boolean,
 *   verifiedAt?: string, failure?: {step: string, detail: string}, warnings: string[], own?: OwnBackups,
 *   mayBeInconsistent?: boolean}} Backups
 * @typedef {{since?: string, until?: string, fault?: string}} OwnBackups
 */

/** @param {Backups} item */
function askRestore({ instance, backups }) {
  const usable = nodes().filter(each => each.up && !each.drain).map(each => each.record.name);
  ask({
    title: `Restore ${shortName(instance)}?`,
    body: () => [
      h("p", {}, "The instance starts again with the backup's data. Its present data is kept, and comes back if that fails."),
      choice("Backup", "from", backups.map(time => [time, `${day(time)} ${clock(time)}`])),
      choice("On", "to", [["", "The best node"], ...usable]),
    ],
    verb: "Restore",
    isDangerous: true,
    async submit({ from, to }) {
      const answer = await change("POST", path`instances/${instance}/restore`, { from, to: to || undefined });
      tell(`${shortName(instance)} is being restored.`, answer);
    },
  });
}

/** @param {Backups} item */
function askReplay({ instance }) {
  const name = shortName(instance).replace(/\.0$/, "");
  ask({
    title: `Restore ${name}?`,
    body: () => [
      h("p", {}, "All its instances stop, and start again from the archive. Their present data is kept as volumes of their own."),
      field("Moment", "from", { type: "datetime-local", step: "1" }, "In this computer's time zone. Empty takes all that the archive has."),
    ],
    verb: "Restore",
    isDangerous: true,
    async submit({ from }) {
      const answer = await change("POST", path`instances/${instance}/restore`, { from: from ? new Date(from).toISOString() : undefined });
      tell(`${name} is being restored.`, answer);
    },
  });
}

/**
 * Only an instance that does not run can be waiting for its data.
 * @param {Assembly} assembly
 */
function waitingInstances({ name, specification, instances }) {
  const owners = specification.components.filter(each => each.volumes?.length).map(each => `${name}.${each.name}.`);
  return instances.filter(each => !["running", "unhealthy", "completed"].includes(each.state))
    .filter(each => owners.some(start => each.instance.startsWith(start)));
}

/** @param {Instance[]} instances */
function askToKeepData(instances) {
  ask({
    title: "Give up a restore, an import or a move?",
    body: () => [
      h("p", {}, "Do this if the new data cannot be had. The instance starts again with the data that it had."),
      choice("Instance", "instance", instances.map(each => [each.instance, shortName(each.instance)])),
    ],
    verb: "Give up",
    submit: async ({ instance }) =>
      tell(`${shortName(instance)} is starting with its data.`, await change("POST", path`instances/${instance}/keep-data`)),
  });
}

/** @param {Backups[]} items */
function askToUndo(items) {
  ask({
    title: "Undo the last restore?",
    body: () => [
      h("p", {}, "It starts again with the data that it had before. Its present data is kept, and a second undoing brings it back."),
      choice("Instance", "instance", items.map(each => [each.instance, shortName(each.instance)])),
    ],
    verb: "Undo",
    isDangerous: true,
    submit: async ({ instance }) =>
      tell(`${shortName(instance)} is going back to its former data.`, await change("POST", path`instances/${instance}/undo-restore`)),
  });
}

/** @param {Backups} item */
function askToRepair({ instance }) {
  ask({
    title: `Repair the backups of ${shortName(instance)}?`,
    body: () => h("p", {}, "A new backup sends again what the repository has lost. Earlier backups that still lack data are deleted."),
    verb: "Repair",
    isDangerous: true,
    submit: async () => tell("The repair has started.", await change("POST", path`instances/${instance}/repair-backups`)),
  });
}

/** @param {Backups} item */
function condition({ backups: [newest], isRunning, failure, verifiedAt, warnings, mayBeInconsistent }) {
  return [
    isRunning ? state("busy", "backing up") : state(failure ? "bad" : newest ? "good" : "idle", newest ? ago(newest) : "none yet"),
    failure && h("div.small.failed", {}, `The last attempt failed (${failure.step}): ${plain(failure.detail)}`),
    warnings.map(text => h("div.small.warned", {}, plain(text))),
    verifiedAt && aside(`verified ${ago(verifiedAt)}`),
    mayBeInconsistent && aside("possibly inconsistent: not known to be of one moment"),
  ];
}

/** @param {OwnBackups} own */
function reach({ since, until, fault }) {
  return [
    state(fault ? "bad" : "idle", until ? `up to ${ago(until)}` : "not known yet"),
    since && aside(`from ${day(since)} ${clock(since)}`),
    fault && h("div.small.failed", {}, plain(fault)),
  ];
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function backupSection({ signal, name }) {
  /** @type {Loaded<List<Backups>>} */
  const list = watched(signal, name, () => get(path`assemblies/${name}/backups`), 5);
  const start = (/** @type {string} */ instance) => report(change("POST", path`instances/${instance}/backup`), "The backup has started.");
  return assembly => assembly.specification.components.some(each => each.volumes?.length) && section("Backups",
    loaded(list, "the backups", ({ items }) => table(items, each => `${each.instance} ${each.to}`, {
      Instance: each => each.own ? [shortName(each.instance).replace(/\.0$/, ""), aside("keeps backups of its own")]
        : [shortName(each.instance), aside(`${count(each.backups.length, "backup")} at ${each.to}`)],
      Latest: each => each.own ? reach(each.own) : condition(each),
      "Schedule.wide": each => !each.own && [h("code", {}, each.schedule), each.next && aside(`next ${when(each.next)}`)],
      ".actions": mayChange(assembly) && (each => [
        each.node && !each.isRunning && rowButton("Back up", shortName(each.instance), () => start(each.instance)),
        each.failure?.step === "verification" && !each.isRunning && rowButton("Repair…", shortName(each.instance), () => askToRepair(each)),
        each.backups.length > 0 && rowButton("Restore…", shortName(each.instance), () => askRestore(each)),
        each.own && rowButton("Restore…", shortName(each.instance), () => askReplay(each)),
      ]),
    }, "No backups, so these volumes are lost with their nodes.")),
    row(help("volumes", "", "About backups"), mayChange(assembly) && [
      button("Set backups…", () => askBackups(assembly), { class: "slim" }),
      button("Import a dump…", () => askDump(assembly), { class: "slim" }),
      Boolean(list.value?.items.length) && button("Undo a restore…", () => askToUndo(list.value?.items ?? []), { class: "slim" }),
      waitingInstances(assembly).length > 0
        && button("Give up a restore…", () => askToKeepData(waitingInstances(assembly)), { class: "slim" }),
    ]));
}
