// Words for the parts that do not answer.

import { Problem } from "../base/api.js";
import { h } from "../base/draw.js";
import { live } from "../base/live.js";
import { loaded } from "./layout.js";

const effects = {
  gateway: "What you see may be out of date, and nothing can be changed here.",
  store: "Assemblies and nodes are shown as they last were, and cannot be changed.",
  database: "People, keys, the catalogue and the audit cannot be shown. Logins and changes must wait.",
  analytics: "Kept logs cannot be searched. Live logs still work.",
};

export function drawOutages() {
  return h("div.outages", { role: "status" }, Object.entries(effects).map(([part, effect]) => live.parts[part] === "away" &&
    h("p", {}, h("b", {}, `The ${part} does not answer. `), effect,
      part !== "store" && " What runs is untouched.", " The page keeps trying.")));
}

/**
 * Draws from the live overview, or says why there is none yet.
 * @param {string} what @param {(overview: Overview) => Content} draw
 */
export function withOverview(what, draw) {
  const part = ["gateway", "store", "database"].find(each => live.parts[each] === "away");
  return loaded({ value: live.overview, problem: part && !live.overview ? new Problem({ part }) : undefined }, what, draw);
}
