// The first view: each application with its address, its live release, its notable deployment and its previews.

import { assemblyLink, rememberQuery } from "../base/address.js";
import { h } from "../base/draw.js";
import { activities, assemblies, compare } from "../base/live.js";
import { may } from "../base/session.js";
import { condition, count, instanceWords } from "../base/words.js";
import { deploymentLink } from "../deployments/calls.js";
import { gitLink } from "../git/calls.js";
import { clusterLine } from "../incidents/status.js";
import { bind, choice, debounced, field } from "../parts/forms.js";
import { aside, empty, head, help, link, state, webLink } from "../parts/layout.js";
import { withOverview } from "../parts/outages.js";
import { troubleCard } from "../parts/troubles.js";
import { setupSection } from "../views/setup.js";
import { drawLive, drawNotices, drawPreviews, isNoticed } from "./release.js";

/** @typedef {{name: string, organisation: string, row?: Row, activity?: Activity, trouble?: ClusterProblem, copies: Row[]}} Application */

// A longer list gets a filter, and begins with the applications that need a person.
const shortList = 8;
const dayMilliseconds = 86400000;

/**
 * Nothing ends the failure of an upload that was never launched, so it is listed for a day.
 * @param {Activity} activity
 */
const isPending = ({ repository, deployment }) =>
  repository || deployment && (!deployment.endedAt || Date.now() - Date.parse(deployment.endedAt) < dayMilliseconds);

/** @param {Overview} overview @returns {Application[]} */
function applicationsOf({ problems }) {
  /** @type {Map<string, Application>} */
  const all = new Map();
  const add = (/** @type {string} */ name, /** @type {string} */ organisation) => {
    const key = `${organisation}/${name}`;
    const application = all.get(key) ?? { name, organisation, copies: [] };
    all.set(key, application);
    return application;
  };
  const troubles = new Map(problems.map(each => [each.assembly, each]));
  for (const row of assemblies().filter(each => !each.copyOf)) {
    Object.assign(add(row.name, row.organisation), { row, trouble: troubles.get(row.name) });
  }
  for (const activity of activities()) {
    const { assembly, organisation } = activity;
    if (all.has(`${organisation}/${assembly}`) || isPending(activity)) add(assembly, organisation).activity = activity;
  }
  for (const row of assemblies().filter(each => each.copyOf)) {
    const original = all.get(`${row.organisation}/${row.copyOf}`);
    if (!original) add(row.name, row.organisation).row = row;
    else if (!original.activity?.previews?.some(each => each.copy === row.name)) original.copies.push(row);
  }
  const rank = (/** @type {Application} */ each) => Number(all.size > shortList && !["bad", "warn"].includes(toneOf(each)));
  return [...all.values()].sort((a, b) => rank(a) - rank(b) || compare(a.name, b.name));
}

/** @param {Application} application */
function toneOf({ row, activity }) {
  if (activity?.deployment?.endedAt || activity?.repository?.fault) return "bad";
  return !row || activity?.deployment && ["good", "idle"].includes(row.tone) ? "busy" : row.tone;
}

/** @param {Application} application */
function drawApplication({ name, organisation, row, activity, trouble, copies }) {
  const [address, ...others] = row?.addresses ?? [];
  const unlaunched = activity?.deployment && !activity.repository ? deploymentLink(activity.deployment) : activity && gitLink(activity);
  return h("li.application", { key: `${organisation}/${name}` },
    h("div.summary", {},
      h("div", {}, h("a.title", { href: row ? assemblyLink(name) : unlaunched }, name),
        organisation !== "default" && h("span.quiet.small", {}, ` · ${organisation}`),
        address && h("div.quiet.small.address", {}, webLink(address), others.length > 0 && ` and ${others.length} more`)),
      drawLive(row, activity),
      h("div", {}, row ? [state(row.tone, condition(row)), aside(instanceWords(row))] : state("idle", "not launched"))),
    drawNotices(activity), trouble && !isNoticed(trouble, activity) && troubleCard(trouble, name),
    drawPreviews(activity, copies));
}

/** @param {Visit} visit @returns {Draw} */
export function overviewView({ signal, query }) {
  const filter = { text: query.get("text") ?? "", tones: query.get("tones") ?? "" };
  const matches = (/** @type {Application} */ each) =>
    `${each.name} ${each.organisation}`.includes(filter.text.trim().toLowerCase())
    && (!filter.tones || filter.tones.includes(toneOf(each)));
  const drawCluster = clusterLine(signal);
  const drawSetup = setupSection(signal);
  const filtered = debounced(signal, () => rememberQuery(filter));
  /** @param {number} shown @param {number} all */
  const filters = (shown, all) => h("div.filters", {},
    field("Name or organisation", "text", { type: "search", ...bind(filter, "text", filtered) }),
    choice("State", "tones", [["", "Any"], ["bad,warn", "With problems"], ["busy", "Changing"], ["good", "Healthy"], ["idle", "Idle"]],
      bind(filter, "tones", filtered)),
    aside(shown < all && `${shown} of `, count(all, "application")));
  const nothing = () => empty(h("p", {}, "Nothing is launched yet."),
    may("operator") && [link("#/launch", "Paste a repository's URL or drop a folder"), ", or "],
    help("tutorial", "", "read the tutorial"), ".");

  return () => [
    head("Applications", null,
      h("a", { href: "#/catalogue", class: may("operator") && "button" }, "Catalogue"),
      may("operator") && h("a.button.main", { href: "#/launch" }, "Launch…")),
    drawCluster(),
    withOverview("the applications", overview => {
      const all = applicationsOf(overview);
      const shown = all.filter(matches);
      return h("section", { "aria-label": "Applications" },
        (all.length > shortList || query.toString() || filter.text || filter.tones) && filters(shown.length, all.length),
        shown.length ? h("ul.sheet.applications", {}, shown.map(drawApplication))
          : all.length ? empty("No application matches.") : nothing());
    }),
    drawSetup(),
  ];
}
