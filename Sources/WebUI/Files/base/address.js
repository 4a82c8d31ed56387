// The page's addresses lie behind "#", so that a server of plain files is enough.

import { path, withQuery } from "./api.js";

/** Reads `#/SECTION/NAME/PART?QUERY`. */
export function address() {
  const [, segments = "", search = ""] = /^#\/?([^?]*)(.*)/.exec(location.hash) ?? [];
  const query = new URLSearchParams(search);
  try {
    const [section, name = "", part = ""] = segments.split("/").map(decodeURIComponent);
    return { section: section || "assemblies", name, part, query };
  } catch {
    return { section: "unknown", name: "", part: "", query };
  }
}

/** @param {string} name @param {Query} query */
export const assemblyLink = (name, part = "", query = {}) => withQuery(path`#/assemblies/${name}` + (part && `/${part}`), query);

/** @param {string} page @param {string} [at] The anchor of a heading. */
export const manualLink = (page, at) => withQuery(path`#/manual/${page}`, { at });

/** @param {string} instance @param {"log" | "console"} part */
export function instanceLink(instance, part) {
  const [assembly, ...rest] = instance.split(".");
  return assemblyLink(assembly, part, { instance: rest.join(".") });
}

/**
 * Puts a view's filters into the address, for a reload or a colleague. The view stays open.
 * @param {Query} query
 */
export function rememberQuery(query) {
  history.replaceState(null, "", withQuery(location.hash.split("?")[0] || "#/", query));
}
