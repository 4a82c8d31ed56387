// The problems that need a person, each with its reason and the next step.

import { assemblyLink, instanceLink } from "../base/address.js";
import { path } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf } from "../base/live.js";
import { may } from "../base/session.js";
import { assemblyOf, count, plain } from "../base/words.js";
import { askMove } from "../assembly/actions.js";
import { button } from "./forms.js";
import { aside, link } from "./layout.js";

const shownAtFirst = 4;

/**
 * The gateway's advice names commands of megam. These topics have buttons instead.
 * @type {Values}
 */
const advice = {
  failing: "An update can fix it.",
  "not-healthy": "Look for the cause in its log. An update can also change the check.",
  policy: "The graphs show the figures that the policy sees.",
  rollout: "The timeline has each step.",
};

/** @param {ClusterProblem} trouble @param {string} [assembly] */
function nextStep({ topic, instance, node, steps = [] }, assembly) {
  const offers = (/** @type {string} */ action) => steps.some(step => step.action === action);
  if (assembly && (offers("restore-backup") || offers("back-up"))) {
    return h("a.button", { href: assemblyLink(assembly, "data") }, "Show backups");
  }
  if (instance && (offers("move-with-data") || offers("move-without-data")) && may("operator", rowOf(assemblyOf(instance))?.organisation)) {
    return button(offers("move-with-data") ? "Move with data…" : "Move without data…", () => askMove({ instance, node }, true));
  }
  if (instance && offers("read-logs")) return h("a.button", { href: instanceLink(instance, "log") }, "Show log");
  if (assembly && topic === "policy") return h("a.button", { href: assemblyLink(assembly, "policies") }, "Show policies");
  if (node && topic === "not-reachable") return h("a.button", { href: path`#/nodes/${node}` }, "Show node");
  return ["not-placed", "brake", "node"].includes(topic) && h("a.button", { href: "#/nodes" }, "Show nodes");
}

/** @param {ClusterProblem[]} troubles @param {string} [within] The assembly whose view this is. */
export function drawTroubles(troubles, within) {
  const cards = troubles.map(trouble => {
    const { assembly, topic, instance, node, text, lastLines = [], more } = trouble;
    const obstacles = Object.entries(trouble.nodes ?? {});
    return h("div.need", { key: assembly ?? [topic, instance, node].join(), class: trouble.severity },
      h("div", {},
        assembly && [link(assemblyLink(assembly), h("b", {}, assembly)), " · "], plain(text, assembly ?? within),
        lastLines.length > 0 && h("pre", {}, lastLines.slice(-2).join("\n")),
        aside(advice[topic] ?? trouble.next, more ? ` · ${count(more, "more finding")}` : ""),
        obstacles.length > 0 && h("details", {}, h("summary", {}, "Each node's obstacle"), obstacles.map(pair => aside(pair.join(": "))))),
      nextStep(trouble, assembly ?? within));
  });
  const rest = cards.splice(shownAtFirst);
  return cards.length > 0 && h("section.needs", { "aria-label": "What needs you" }, cards,
    rest.length > 0 && h("details", {}, h("summary", {}, count(rest.length, "more problem")), h("div.needs", {}, rest)));
}
