// The place where a person can remove the cause of a refusal. It follows from the refusal's code, and never from its sentence.

import { assemblyLink } from "../base/address.js";
import { path } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf } from "../base/live.js";
import { isAdmin } from "../base/session.js";

/**
 * Another tab opens, so that the form keeps what was typed.
 * @param {string} text @param {string} href
 */
const go = (text, href) => h("a.button", { href, target: "_blank" }, text);

/** @param {Failure} problem */
export function remedyFor({ code = "", subject, subjectName: name, organisation }) {
  if (["permission-missing", "quota-exceeded"].includes(code)) {
    return organisation && go("Show organisation", path`#/organisations/${organisation}`);
  }
  if (code === "upgrade-needed") return isAdmin() && go("Show nodes", "#/nodes");
  if (code === "store-full") return isAdmin() && go("Show incidents", "#/incidents");
  if (code === "limit-reached" && subject === "deployment") return go("Show deployments", "#/history?show=releases");
  if (code === "name-taken" && subject === "host") return go("Show routes", "#/routes");
  return code === "name-taken" && subject === "assembly" && name && rowOf(name) && go("Show application", assemblyLink(name));
}
