// The past, apart from the present: what happened, who did what, and what was asked of the engine.

import { clusterHistory } from "../applications/history.js";
import { getList } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { plain, when, who } from "../base/words.js";
import { bind, button, choice, debounced, field } from "../parts/forms.js";
import { aside, head, loaded, row, state, table } from "../parts/layout.js";

/** @type {Values} */
const tones = { done: "good", failed: "bad", refused: "warn", working: "busy" };

/** @param {Visit} visit @returns {Draw} */
export function historyView(visit) {
  const drawHistory = clusterHistory(visit);
  return () => [head("History"), drawHistory()];
}

/** @param {Visit} visit @returns {Draw} */
export function auditView({ signal }) {
  const filter = { by: "", subject: "", outcome: "" };
  let wanted = 100;
  /** @type {Loaded<List<Deed>>} */
  const deeds = new Resource(signal, () => getList("audit", filter, wanted), 10);
  const search = debounced(signal, () => deeds.refresh());
  const more = () => {
    wanted += 200;
    deeds.refresh();
  };
  return () => [head("Who did what"), h("section", {},
    h("div.filters", {},
      field("Who", "by", { type: "search", placeholder: "a whole email address", ...bind(filter, "by", search) }),
      field("Subject", "subject", { type: "search", placeholder: "a whole name", ...bind(filter, "subject", search) }),
      choice("Outcome", "outcome", [["", "Any"], "done", "refused", "failed", "unknown"], bind(filter, "outcome", search))),
    loaded(deeds, "who did what", ({ items, next }) => [
      table(items, deed => deed.id, {
        "Who.roomy": deed => [deed.by, aside(when(deed.time), deed.address && ` from ${deed.address}`,
          deed.keyName && ` with the key ${deed.keyName}`)],
        What: deed => [deed.action, aside([deed.subject, deed.detail].filter(Boolean).join(" · "))],
        "Organisation.wide": deed => deed.organisation,
        "Outcome.name": deed => state(tones[deed.outcome], deed.outcome),
      }, "Nothing matches."),
      next && row(button("Older entries", more)),
    ]))];
}

/** @param {Visit} visit @returns {Draw} */
export function requestsView({ signal }) {
  /** @type {Loaded<List<Order>>} */
  const requests = new Resource(signal, () => getList("requests"), 5);
  return () => [head("Requests"), loaded(requests, "the requests", ({ items }) => table([...items].reverse(), each => each.id, {
    Request: each => [`${each.action} ${each.subject}`, aside(`${who(each)}, ${when(each.time)}`), aside(plain(each.reason ?? ""))],
    "State.name": each => state(tones[each.state], each.state),
  }, "Nothing was asked of the engine yet."))];
}
