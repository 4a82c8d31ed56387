// The problems that need a person, each with its reason and the next step.

import { assemblyLink } from "../base/address.js";
import { path } from "../base/api.js";
import { h } from "../base/draw.js";
import { count, plain } from "../base/words.js";
import { adviceFor } from "./advice.js";
import { aside, link, row } from "./layout.js";
import { lastLinesOf } from "./lines.js";
import { sentence } from "./sentences.js";

const shownAtFirst = 4;

/**
 * The gateway's advice names commands of megam. These topics have buttons instead.
 * @type {Values}
 */
const advice = {
  failing: "Correct its files or its variables.",
  "not-healthy": "Look for the cause in its log. An update can also change the check.",
  policy: "The graphs show the figures that the policy sees.",
  rollout: "The history has each step.",
};

/**
 * The view that shows more of a topic, also for a problem without steps.
 * @param {ClusterProblem} trouble @param {string} [assembly]
 */
function placeOf({ topic, node }, assembly) {
  if (assembly && topic === "policy") return h("a.button", { href: assemblyLink(assembly, "policies") }, "Show policies");
  if (node && topic === "not-reachable") return h("a.button", { href: path`#/nodes/${node}` }, "Show node");
  return ["not-placed", "brake", "node"].includes(topic) && h("a.button", { href: "#/nodes" }, "Show nodes");
}

/** @param {ClusterProblem} trouble @param {string} [within] The assembly in whose view or row this is. */
export function troubleCard(trouble, within) {
  const { assembly, topic, instance, node, text, lastLines = [], more } = trouble;
  const about = { assembly: assembly ?? within, instance, node };
  const { buttons, drawAdvice } = adviceFor(trouble.steps ?? [], about, placeOf(trouble, about.assembly));
  const obstacles = Object.entries(trouble.nodes ?? {});
  return h("div.need", { key: assembly ?? [topic, instance, node].join(), class: trouble.severity },
    h("div", {},
      assembly && !within && [link(assemblyLink(assembly), h("b", {}, assembly)), " · "], sentence(plain(text, about.assembly)),
      lastLinesOf(lastLines.slice(-2)),
      advice[topic] ? aside(advice[topic]) : drawAdvice(trouble.next), more && aside(count(more, "more finding")),
      obstacles.length > 0 && h("details", {}, h("summary", {}, "Each node's obstacle"), obstacles.map(pair => aside(pair.join(": "))))),
    row(buttons));
}

/** @param {ClusterProblem[]} troubles @param {string} [within] The assembly whose view this is. */
export function drawTroubles(troubles, within) {
  const cards = troubles.map(trouble => troubleCard(trouble, within));
  const rest = cards.splice(shownAtFirst);
  return cards.length > 0 && h("section.needs", { "aria-label": "What needs you" }, cards,
    rest.length > 0 && h("details", {}, h("summary", {}, count(rest.length, "more problem")), h("div.needs", {}, rest)));
}
