// The buttons for the gateway's advice. They follow from each step's action, and never from its sentence.

import { assemblyLink, instanceLink } from "../base/address.js";
import { change, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { activityOf, rowOf } from "../base/live.js";
import { isAdmin } from "../base/session.js";
import { askMove, mayChange, versionOf } from "../assembly/actions.js";
import { gitLink } from "../git/calls.js";
import { backUpCluster } from "../views/offsite.js";
import { askServer } from "../views/servers.js";
import { confirmLoss, report } from "./dialog.js";
import { button } from "./forms.js";
import { aside } from "./layout.js";
import { clausesOf, foldedCommands } from "./sentences.js";

/**
 * A step with the assembly that it is about. `mine` is that assembly if the reader may change it.
 * @typedef {NextStep & {mine?: Row}} Subject
 * @typedef {(subject: Subject) => Sketch | false | "" | undefined} Offer
 */

const mostButtons = 3;

/** @param {string} text @param {string} href */
const go = (text, href) => h("a.button", { key: text, href }, text);

/** @param {string} text @param {string} part @returns {Offer} */
const tab = (text, part) => ({ assembly }) => assembly && go(text, assemblyLink(assembly, part));

/** @param {string} text @param {string} action @param {string} outcome @returns {Offer} */
const order = (text, action, outcome) => ({ mine }) =>
  mine && button(text, () => report(change("POST", path`assemblies/${mine.name}/${action}`, undefined, versionOf(mine)), outcome));

/** @param {string} text @param {boolean} hasVolumes @returns {Offer} */
const move = (text, hasVolumes) => ({ mine, instance, node }) =>
  mine && instance && button(text, () => askMove({ instance, node }, hasVolumes));

/** @type {Offer} */
const update = ({ mine }) => mine && (activityOf(mine.name, mine.organisation)?.repository
  ? go("Show variables", assemblyLink(mine.name, "variables")) : go("Update…", assemblyLink(mine.name, "update")));
/** @type {Offer} */
const showNodes = () => go("Show nodes", "#/nodes");
/** @type {Offer} */
const showRoutes = () => go("Show routes", "#/routes");
/** @type {Offer} */
const showOrganisation = ({ organisation }) => organisation && go("Show organisation", path`#/organisations/${organisation}`);
/** @type {Offer} */
const showRepository = ({ assembly, organisation }) => assembly && go("Show repository", gitLink({ assembly, organisation }));
/** @type {Offer} */
const addServer = () => isAdmin() && button("Add a server…", askServer);

const reclaim = () => confirmLoss("Reclaim", "the store's space", "The store drops its history of keys. Revisions and backups stay.",
  () => change("POST", "errands/reclaim"));

/**
 * These buttons say all that the step's sentence does.
 * @type {Record<string, Offer | undefined>}
 */
const sufficient = {
  update,
  start: order("Try again", "start", "It is starting again."),
  resume: order("Start", "start", "It is starting."),
  "cancel-update": order("Cancel update", "cancel", "The update is cancelled."),
  "read-logs": ({ instance, assembly }) =>
    instance ? go("Show log", instanceLink(instance, "log")) : assembly && go("Show log", assemblyLink(assembly, "log")),
  "follow-events": ({ assembly }) => assembly && go("Show history", assemblyLink(assembly, "history", { show: "everything" })),
  explain: tab("Show application", ""),
  "restore-backup": tab("Show backups", "data"),
  "back-up": tab("Show backups", "data"),
  "repair-backups": tab("Show backups", "data"),
  "inspect-policy": tab("Show policies", "policies"),
  move: move("Move…", false),
  "move-with-data": move("Move with data…", true),
  "move-without-data": move("Move without data…", true),
  "list-nodes": showNodes,
  "add-node": addServer,
  "show-pool": ({ name }) => isAdmin() && go("Show pool", name ? path`#/pools/${name}` : "#/machines"),
  "show-domain": showRoutes,
  "renew-certificate": showRoutes,
  "back-up-cluster": () => isAdmin() && button("Back up now", backUpCluster),
  "reclaim-store": () => isAdmin() && button("Reclaim space…", reclaim),
  "check-git": showRepository,
  "check-cloud": () => isAdmin() && go("Show clouds", "#/clouds"),
};

/** @param {string} actions @param {Offer} offer */
const each = (actions, offer) => Object.fromEntries(actions.split(" ").map(action => [action, offer]));

/**
 * These buttons lead to the place for a step, and its sentence says what to do there. Any other step needs a shell, or only time.
 * @type {Record<string, Offer | undefined>}
 */
const leading = {
  ...each("correct-file use-bridge declare-resource change-route limit-revisions listen listen-for-route", update),
  ...each("change-zone change-labels change-user lower-cpu lower-memory use-route use-automatic-port", update),
  ...each("destroy relaunch set-wanted", tab("Show application", "")),
  ...each("forget-node adopt-node restore-node end-drain upgrade-agent upgrade-engine free-disk", showNodes),
  ...each("grant-permission free-quota raise-quota reset-rules", showOrganisation),
  ...each("release-host point-host set-dns use-own-domain change-wildcard-service", showRoutes),
  ...each("set-up-acme add-certificate await-rate-limit", showRoutes),
  "move-again": move("Move…", true),
  "change-policy": tab("Show policies", "policies"),
  "drill-again": tab("Show backups", "data"),
  "export-volume": tab("Show volumes", "data"),
  "push-fix": showRepository,
  "start-agent": addServer,
  "await-own-machine": () => isAdmin() && go("Show pools", "#/pools"),
};

/**
 * The page's words for the steps that the gateway describes by a command of megam.
 * @type {Values}
 */
const hints = {
  "correct-file": "read the log, and correct the file", "forget-node": "forget the node if it is gone for good",
  "adopt-node": "stop its agent, or adopt it", "end-drain": "end the drain", "free-disk": "free some disk space",
  "grant-permission": "an admin grants the permission", "free-quota": "scale down or destroy something",
  "raise-quota": "an admin raises the quota", "reset-rules": "an admin sets the organisation's rules again",
  "release-host": "its owner or an admin releases an unused host name", "set-dns": "give the name only the domain's DNS records",
  "use-own-domain": "an admin sets a domain of your own", "change-wildcard-service": "an admin can choose another wildcard service",
  "set-up-acme": "an admin chooses an ACME service", "add-certificate": "add a valid certificate",
  "await-rate-limit": "wait for the next try, or add a certificate of your own", "export-volume": "export the volumes, then delete them",
  "drill-again": "fix the cause, make a new backup, and drill again", "await-own-machine": "let a pool make a large enough machine",
  "back-up": "fix the cause, and back up again", "back-up-cluster": "fix the cause, and back up again",
  "repair-backups": "repair the backups", "note-loss": "silence this incident to say that you have seen it, which ends it",
};

/**
 * Returns the buttons for some steps, and a function that draws the gateway's advice without the commands that they replace.
 * @param {NextStep[]} steps @param {{assembly?: string, instance?: string, node?: string}} about Fills in what a step leaves out.
 * @param {(Sketch | false | "" | undefined)[]} others They follow the steps' own buttons.
 */
export function adviceFor(steps, about, ...others) {
  const offered = steps.map(step => {
    const subject = { ...about, ...step };
    const assembly = rowOf(subject.assembly ?? "");
    const offer = sufficient[step.action] ?? leading[step.action];
    return offer?.({ organisation: assembly?.organisation, ...subject, mine: assembly && mayChange(assembly) ? assembly : undefined });
  });
  /** @type {Map<Content, Sketch>} */
  const byText = new Map();
  for (const sketch of [...offered, ...others]) if (sketch && byText.size < mostButtons) byText.set(sketch.children[0], sketch);
  const isShown = (/** @type {ReturnType<Offer>} */ sketch) => sketch && byText.has(sketch.children[0]);
  const hasAllButtons = steps.length > 0 && steps.every((step, index) => isShown(offered[index]) || step.action === "note-loss");
  /** @param {string} next */
  const drawAdvice = (next, start = "") => {
    const { words, commands } = clausesOf(next, false);
    const own = steps.map(step => commands && hints[step.action]);
    const isNeedless = hasAllButtons && steps.every(step => sufficient[step.action]);
    const text = [...new Set([!isNeedless && words, ...own])].filter(Boolean).join("; ");
    return [text && aside(start, text), !hasAllButtons && foldedCommands(commands)];
  };
  return { buttons: [...byText.values()], drawAdvice };
}
