// The past of an assembly: its whole timeline, and its revisions.

import { getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { watched } from "../base/live.js";
import { when, who } from "../base/words.js";
import { commitWords } from "../git/words.js";
import { bind, choice, rowButton } from "../parts/forms.js";
import { aside, loaded, state, table } from "../parts/layout.js";
import { differences } from "../parts/plan.js";
import { timeline } from "../parts/timeline.js";
import { askRollback, mayChange } from "./actions.js";

const kinds = [
  ["", "Everything"], ["revision request", "What people did"], ["decision placement", "Decisions"], ["health end", "Health and exits"],
];

/** @param {Visit} visit @returns {Draw} */
export function timelineTab({ signal, name }) {
  const chosen = { kinds: "" };
  /** @type {Loaded<List<TimelineEntry>>} */
  const moments = watched(signal, name, () => getList(path`assemblies/${name}/timeline`));
  return () => h("section", {},
    h("div.filters", {}, choice("Show", "kinds", kinds, bind(chosen, "kinds"))),
    loaded(moments, "the timeline", list => timeline(list.items.filter(moment => !chosen.kinds || chosen.kinds.includes(moment.kind)))));
}

/** @type {Values} */
const causes = {
  launch: "Launched", update: "Updated", scale: "Scaled", policy: "Policies changed", rollback: "Rolled back", cancel: "Update cancelled",
};

/** @param {Note} note */
const origin = note => [
  note.cause === "failure" ? "The engine rolled back"
    : `${note.restarts ? `Restarted ${note.restarts.join(", ")}` : causes[note.cause] ?? note.cause} by ${who(note)}`,
  aside(when(note.time), note.restores && ` · restores revision ${note.restores}`, note.reason && ` · ${note.reason}`),
];

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function revisionsTab({ signal, name }) {
  /** @type {Loaded<List<Revision>>} */
  const revisions = watched(signal, name, () => getList(path`assemblies/${name}/history`));
  return assembly => loaded(revisions, "the revisions", list => table([...list.items].reverse(), each => each.revision, {
    "Revision.name": ({ revision, status }) =>
      [state(status === "current" ? "good" : status === "failed" ? "bad" : "idle", revision), aside(status)],
    Change: ({ note, commit, changes }) => [note ? origin(note) : "Launched", commit && aside(commitWords(commit)), differences(changes)],
    ".actions": mayChange(assembly) && (({ revision, status }) =>
      status !== "current" && rowButton("Roll back…", `to revision ${revision}`, () => askRollback(assembly, revision))),
  }));
}
