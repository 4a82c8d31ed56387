// The drills of an assembly's backups, and its settings of drills and rehearsals.

import { assemblyLink } from "../base/address.js";
import { Problem, change, get, newToken, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf, watched } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { bytes, count, when } from "../base/words.js";
import { deploymentLink, isUnknownRoute, onNewGateway } from "../deployments/calls.js";
import { ask, report, tell } from "../parts/dialog.js";
import { drillLines } from "../parts/drills.js";
import { button, checkbox, choice, field } from "../parts/forms.js";
import { aside, help, link, loaded, row, section } from "../parts/layout.js";
import { mayChange } from "./actions.js";

/**
 * Returns a command as a line for sh.
 * @param {DrillCommand} [command]
 */
function lineOf(command) {
  const words = command?.words ?? [];
  if (words.length === 3 && words[0] === "sh" && words[1] === "-c") return words[2];
  return words.map(word => /^[\w./=:-]+$/.test(word) ? word : `'${word.replace(/'/g, "'\\''")}'`).join(" ");
}

/**
 * A command that is not edited keeps its words, because its image may have no sh.
 * @param {Values} values @param {DrillCommand} [stored]
 */
function commandOf({ component, command }, stored) {
  const line = command.trim();
  if (!line) return undefined;
  // A field of one line drops the line ends of its value.
  const isSame = stored && line === lineOf(stored).replace(/[\r\n]/g, "").trim();
  return { component, words: isSame ? stored.words : ["sh", "-c", line] };
}

/** @param {Assembly} assembly @param {string} hint @param {DrillCommand} [stored] */
function commandFields({ specification }, hint, stored) {
  const names = specification.components.filter(each => !each.schedule).map(each => each.name);
  return [
    field("Command", "command", { value: lineOf(stored) }, `It runs in the copy after the health checks, and must end with 0. ${hint}`),
    choice("Run it in", "component", names, { value: stored?.component ?? names[0] }),
  ];
}

/** @param {Assembly} assembly */
function askDrill(assembly) {
  ask({
    title: `Drill ${assembly.name}?`,
    body: () => [
      h("p", {}, "An isolated copy starts on the newest backup, and is removed afterwards. Production is not touched."),
      commandFields(assembly, "Empty takes the saved one, if there is one."),
      checkbox("Keep the copy if it fails", "keep"),
    ],
    verb: "Start the drill",
    async submit(values) {
      await change("POST", path`assemblies/${assembly.name}/drills`, { command: commandOf(values), keep: Boolean(values.keep) });
      tell("The drill is ordered.");
    },
  });
}

/** @param {Assembly} assembly */
function askSettings(assembly) {
  const { name } = assembly;
  const life = new AbortController();
  /** @type {Loaded<TrialSettings>} */
  const settings = new Resource(life.signal, () => onNewGateway(() => get(path`settings/${name}`)), 0);
  ask({
    title: `Drills and rehearsals of ${name}`,
    life,
    body: () => loaded(settings, "the settings", ({ rehearses, drill }) => [
      checkbox("Rehearse each deployment", "rehearses", { checked: rehearses === true }),
      checkbox("Take part in the cluster's regular drills", "drills", { checked: drill?.isEnabled ?? true }),
      commandFields(assembly, "Each drill runs it.", drill?.command),
      aside("This deploys a new revision, and restarts nothing. Later files and uploads keep your choice."),
    ]),
    verb: "Save",
    async submit(values) {
      if (!settings.value) return "stay";
      const drill = { isEnabled: Boolean(values.drills), command: commandOf(values, settings.value.drill?.command) };
      const order = { changes: { rehearses: Boolean(values.rehearses), drill }, token: newToken() };
      /** @type {{deployment?: Deployment}} */
      const { deployment } = await onNewGateway(() => change("POST", path`settings/${name}`, order));
      if (deployment) location.hash = deploymentLink(deployment);
      return undefined;
    },
  });
}

/** @param {TrialSummary} summary */
function drawDetails({ backupTime, restored, notes = [], problem }) {
  const size = restored ? `, ${count(restored.files, "file")}, ${bytes(restored.bytes)}` : "";
  return [
    backupTime && aside(`The backup of ${when(backupTime)}${size}`),
    notes.map(text => aside(text)),
    problem?.lastLines?.length ? h("pre", {}, problem.lastLines.join("\n")) : null,
  ];
}

/** @param {Assembly} assembly @param {Trials} trials */
function drawDrills(assembly, { items, status }) {
  const { name, specification: { settings } } = assembly;
  const drills = items.filter(each => each.purpose === "drill");
  const open = drills.find(each => !each.result);
  const copyOf = (/** @type {Trial} */ { id }) => `${name.slice(0, 24)}--trial-${id}`;
  const kept = drills.filter(each => each.result && each.keepsFailed).map(copyOf).filter(copy => rowOf(copy));
  const cancel = (/** @type {Trial} */ { id }) => report(change("DELETE", path`assemblies/${name}/trials/${id}`), "The drill is ending.");
  const slim = { class: "slim" };
  return h("div.sheet.padded.stack", {},
    h("div", {}, drillLines({ ...status, isRunning: Boolean(open) }).map(line => h("div", {}, line)), status && drawDetails(status.last),
      kept.map(copy => aside("Its copy is kept: ", link(assemblyLink(copy), copy)))),
    aside(settings?.drill?.isEnabled === false && "Regular drills are off. ",
      settings?.rehearses ? "Each deployment is rehearsed on a copy first." : "Deployments are rehearsed only if you ask."),
    row(help("database", "drill-a-backup", "About drills"), mayChange(assembly) && [
      open ? button("Cancel the drill", () => cancel(open), slim) : button("Drill now…", () => askDrill(assembly), slim),
      button("Set drills and rehearsals…", () => askSettings(assembly), slim),
    ]));
}

/**
 * Only containers are copied.
 * @param {Assembly} assembly
 */
const applies = ({ copyOf, specification: { components, settings } }) =>
  !copyOf && (components.some(each => each.container) || settings?.rehearses === true);

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function drillSection({ signal, name }) {
  /** @type {Loaded<Trials> | undefined} */
  let trials;
  // A gateway of release 0.4 has no such route.
  const load = () => get(path`assemblies/${name}/trials`).catch(error => {
    if (isUnknownRoute(Problem.from(error))) return { items: [] };
    throw error;
  });
  return assembly => {
    if (!applies(assembly)) return null;
    trials = trials ?? watched(signal, name, load, 3);
    return section("Drills", loaded(trials, "the drills", each => drawDrills(assembly, each)));
  };
}
