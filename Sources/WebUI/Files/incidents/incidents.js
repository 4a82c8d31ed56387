// The incidents: the open ones with their causes, then the closed ones and the channels.

import { assemblyLink } from "../base/address.js";
import { change, get, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { activityOf, rowOf } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { isAdmin, may } from "../base/session.js";
import { ago, count, plain, span, when } from "../base/words.js";
import { deploymentLink } from "../deployments/calls.js";
import { gitLink } from "../git/calls.js";
import { adviceFor } from "../parts/advice.js";
import { ask, report, tell } from "../parts/dialog.js";
import { button, choice } from "../parts/forms.js";
import { aside, empty, head, help, link, loaded, row, section, table } from "../parts/layout.js";
import { lastLinesOf } from "../parts/lines.js";
import { sentence } from "../parts/sentences.js";
import { channelSection } from "./channels.js";

/** @param {number} id @param {number} seconds */
const silence = (id, seconds) => change("POST", path`incidents/${id}/silence`, { seconds });

/** @param {Incident} incident */
function askSilence({ id, title }) {
  ask({
    title: `Silence incident ${id}?`,
    body: () => [
      h("p", {}, `No channel hears that ${title}, until the time is over. Its end is still told.`),
      choice("For", "seconds", [["3600", "1 hour"], ["28800", "8 hours"], ["86400", "1 day"], ["604800", "7 days"]]),
    ],
    verb: "Silence",
    async submit({ seconds }) {
      await silence(id, Number(seconds));
      tell("The incident is silenced.");
    },
  });
}

/** @param {Incident} incident */
function subjectButton({ kind, name = "", organisation }) {
  if (kind === "certificate") return h("a.button", { href: "#/routes" }, "Show routes");
  if (kind === "drill-failed") return h("a.button", { href: organisation ? assemblyLink(name, "data") : "#/data" }, "Show the drill");
  if (kind === "git-failed") return h("a.button", { href: gitLink({ assembly: name, organisation }) }, "Show repository");
  const failed = kind === "push-failed" && organisation && activityOf(name, organisation)?.deployment;
  if (failed) return h("a.button", { href: deploymentLink(failed) }, "Show why");
  if (organisation) return rowOf(name) && h("a.button", { href: assemblyLink(name) }, "Show application");
  if (["node-lost", "disk-filling", "door-failed"].includes(kind)) return h("a.button", { href: "#/nodes" }, "Show nodes");
  return kind === "pool-blocked" && h("a.button", { href: path`#/pools/${name}` }, "Show pool");
}

/** @param {Incident} incident */
function card(incident) {
  const { id, title, text, next, lastLines, affected, openedAt, recoveredAt,
    closedAt, relapses, silencedUntil, silencedBy, organisation } = incident;
  // A certificate's incident is named after its host, and the cluster's own ones after a node or a pool.
  const about = { assembly: organisation && incident.kind !== "certificate" ? incident.name : undefined };
  const { buttons, drawAdvice } = adviceFor(closedAt || recoveredAt ? [] : incident.steps, about, subjectButton(incident));
  const maySilence = !closedAt && (organisation ? may("operator", organisation) : isAdmin());
  return h("div.need", { key: id, class: closedAt || recoveredAt || silencedUntil ? "busy" : "bad" },
    h("div", {},
      link(path`#/incidents/${id}`, title), h("div", {}, sentence(plain(text))), lastLinesOf(lastLines),
      drawAdvice(next, "Next: "),
      affected.map(each =>
        h("div", { key: each.assembly }, link(assemblyLink(each.assembly), each.assembly), " · ", sentence(each.text))),
      aside(`Incident ${id}, opened ${when(openedAt)}`, relapses > 0 && `, came back ${count(relapses, "time")}`, 
        recoveredAt && `, recovered ${when(recoveredAt)}`, closedAt && `, closed ${when(closedAt)}`,
        silencedUntil && `, silenced until ${when(silencedUntil)} by ${silencedBy ?? "somebody"}`)),
    row(buttons, maySilence && (silencedUntil
      ? button("End silence", () => report(silence(id, 0), "The silence has ended."))
      : button("Silence…", () => askSilence(incident)))));
}

/** @param {Visit} visit @returns {Draw} */
export function incidentView({ signal, name }) {
  /** @type {Loaded<Incident>} */
  const incident = new Resource(signal, () => get(path`incidents/${name}`), 5);
  return () => [head(`Incident ${name}`, link("#/incidents", "All incidents")), loaded(incident, "this incident", card)];
}

/** @param {Visit} visit @returns {Draw} */
export function incidentsView(visit) {
  /** @type {Loaded<List<Incident>>} */
  const open = new Resource(visit.signal, () => getList("incidents"), 5);
  /** @type {Loaded<List<Incident>>} */
  const all = new Resource(visit.signal, () => getList("incidents", { all: true }, 50), 5);
  const drawChannels = channelSection(visit);
  return () => [
    head("Incidents", ["A fault that lasts opens an incident, and its end closes it. ", help("incidents", "", "Read more")]),
    section("Open", loaded(open, "the incidents", ({ items }) =>
      items.length ? h("div.needs", {}, items.map(card)) : empty("No incident is open."))),
    drawChannels(),
    section("Closed", loaded(all, "the closed incidents", ({ items }) => table(items.filter(each => each.closedAt), each => each.id, {
      "Incident.roomy": each => link(path`#/incidents/${each.id}`, each.title),
      "Opened.name": each => ago(each.openedAt),
      "Lasted.number": each => span(Date.parse(each.closedAt ?? "") - Date.parse(each.openedAt)),
    }, "None yet."))),
  ];
}
