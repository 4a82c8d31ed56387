// The differences between two revisions, in a person's terms. Hashes stay behind a disclosure.

import { h } from "../base/draw.js";

const hash = /[0-9a-f]{12}/;

/** @param {Change} change @returns {Content} */
function fromTo({ old, new: next }) {
  if (old === undefined) return ["added: ", h("ins", {}, next)];
  return [h("del", {}, old), next === undefined ? " removed" : [" → ", h("ins", {}, next)]];
}

/** @param {string} [image] */
const withoutDigest = image => image?.replace(/@sha256:\w+/, "");

/**
 * Returns the group of a change and its words, or only the service whose image or files it changes.
 * @param {Change} change @returns {{group?: string, words?: Content, rebuilt?: string}}
 */
function classify(change) {
  const [section, name, field, ...rest] = change.field.split(".");
  const { old, new: next } = change;
  const input = section === "inputs" && change.field.slice("inputs.".length);
  if (input) return { group: "Variables", words: [h("code", {}, input), " ", fromTo(change)] };
  if (section !== "components" || !name) return { group: "Settings", words: [change.field, " ", fromTo(change)] };
  if (!field) return { group: "Services", words: [h("b", {}, name), next === undefined ? " is removed" : " is added"] };
  if (field === "count") return { group: "Instances", words: [h("b", {}, name), " ", fromTo(change)] };
  if (field === "routes" && (rest.length < 2 || ["auto", "is-added"].includes(rest[1]))) return {};
  if (field === "routes" && rest[1] === "host") return { group: "Addresses", words: [fromTo(change), ` for ${name}`] };
  if (field === "env" && rest.length) {
    if (["MEGAM_COMMIT", "MEGAM_BRANCH"].includes(rest[0])) return {};
    return { group: "Variables", words: [h("code", {}, rest.join(".")), ` of ${name} `, fromTo(change)] };
  }
  const shown = field === "image" ? { ...change, old: withoutDigest(old), new: withoutDigest(next) } : change;
  if (shown.old === shown.new || hash.test(`${shown.old} ${shown.new}`)) return { rebuilt: name };
  return { group: "Services", words: [h("b", {}, name), ` ${[field, ...rest].join(".")} `, fromTo(shown)] };
}

/** @param {Change[]} changes @param {Content} [code] Describes the commits. */
export function drawChanges(changes, code) {
  const valuesOf = (/** @type {Change} */ change) => JSON.stringify([change.old, change.new]);
  // An input that a service gets as it is would be listed twice.
  const passed = new Set(changes.filter(each => each.field.split(".")[2] === "env").map(valuesOf));
  /** @type {ReturnType<typeof classify>[]} */
  const classified = changes.map(each => each.field.startsWith("inputs.") && passed.has(valuesOf(each)) ? {} : classify(each));
  const rebuilt = [...new Set(classified.flatMap(each => each.rebuilt ?? []))];
  const lines = [
    ...code ? [{ group: "Code", words: code }] : [],
    ...rebuilt.map(name => ({ group: "Services", words: [h("b", {}, name), " gets another image or other files"] })), ...classified,
  ];
  const groups = ["Code", "Addresses", "Services", "Instances", "Variables", "Settings"].map(title => {
    const own = lines.filter(line => line.group === title);
    return own.length > 0 && [h("dt.quiet", {}, title), h("dd", {}, own.map(line => h("div", {}, line.words)))];
  });
  return h("div.changes", {}, h("dl.facts", {}, groups),
    classified.some(each => !each.group) && h("details", {}, h("summary", {}, "Technical details"),
      h("ul.fields-changed", {}, changes.map(change => h("li", {}, change.field, " ", fromTo(change))))));
}

/**
 * Returns the host names that no route has afterwards.
 * @param {Change[]} changes
 */
export function lostHosts(changes) {
  const hosts = changes.filter(({ field }) => /^components\.[^.]+\.routes\.[^.]+\.host$/.test(field));
  return hosts.flatMap(({ old }) => old && !hosts.some(each => each.new === old) ? [old] : []);
}
