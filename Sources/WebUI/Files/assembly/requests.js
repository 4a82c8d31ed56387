// The latest requests to an application's routes.

import { get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { bytes, clock, shortName } from "../base/words.js";
import { aside, help, loaded, state, table, warning } from "../parts/layout.js";

/**
 * @typedef {{time: string, client: string, method: string, host: string, path: string, status: number, bytes: number,
 *   milliseconds: number, instance?: string}} LoggedRequest
 */

const shownRequests = 200;

/** @param {LoggedRequest} request */
const drawStatus = ({ status }) =>
  status < 0 ? state("idle", "left") : state(status >= 500 ? "bad" : status >= 400 ? "warn" : "good", status);

/** @param {Visit} visit @returns {Draw} */
export function requestsTab({ signal, name }) {
  /** @type {Loaded<{requests: LoggedRequest[], warnings?: string[]}>} */
  const log = new Resource(signal, () => get(path`assemblies/${name}/routes/log`, { limit: shownRequests }), 5);
  return () => loaded(log, "the requests", ({ requests, warnings = [] }) => [
    warnings.map(warning),
    table([...requests].reverse(), each => `${each.time} ${each.client} ${each.path}`, {
      "Time.name": each => clock(each.time),
      Request: each => [h("code", {}, `${each.method} ${each.host}${each.path}`), aside(`from ${each.client}`)],
      "Status.name": drawStatus,
      "Took.number.wide": each => `${each.milliseconds} ms`,
      "Size.number.wide": each => bytes(each.bytes),
      "Instance.wide": each => shortName(each.instance ?? ""),
    }, ["No requests. A route keeps them only with ", h("code", {}, "log: true"), " in its file. ", help("routes", "", "About routes")]),
  ]);
}
