// The rehearsal of a deployment: its boxes on the form of an update, and its result.

import { h } from "../base/draw.js";
import { span, when } from "../base/words.js";
import { checkbox } from "../parts/forms.js";
import { aside, help, section, state } from "../parts/layout.js";

/** @param {Assembly} [current] */
const isSet = current => current?.specification.settings?.rehearses === true;

/**
 * The assembly's setting decides until the person has touched the box.
 * @param {Values} draft @param {Assembly} [current]
 */
export const isRehearsed = (draft, current) => draft.rehearse ? draft.rehearse === "yes" : isSet(current);

/**
 * The fields of the request. A choice that agrees with the setting is left to the cluster.
 * @param {Values} draft @param {Assembly} [current]
 */
export function rehearsalFields(draft, current) {
  const rehearse = isRehearsed(draft, current);
  return { rehearse: rehearse === isSet(current) ? undefined : rehearse, keep: rehearse && draft.keep === "yes" || undefined };
}

/** @param {Values} draft @param {Assembly} current @param {() => unknown} changed */
export function rehearsalBoxes(draft, current, changed) {
  /** @param {string} label @param {string} name @param {boolean} checked */
  function box(label, name, checked) {
    const onchange = (/** @type {{target: HTMLInputElement}} */ { target }) => {
      draft[name] = target.checked ? "yes" : "no";
      changed();
    };
    return checkbox(label, name, { checked, onchange });
  }
  const isOn = isRehearsed(draft, current);
  return h("div", { key: "rehearsal" },
    h("div.row", {}, box("Rehearse first", "rehearse", isOn), isOn && box("Keep the copy if it fails", "keep", draft.keep === "yes")),
    aside("A copy with the newest backup is updated before production. ", help("database", "rehearse-a-release", "About rehearsals")));
}

/** @param {string} earlier @param {string} [verdict] */
function drawRollback(earlier, verdict) {
  if (verdict === "healthy") return state("good", `${earlier} is healthy on the new schema, so a rollback is safe.`);
  if (verdict === "unhealthy") return state("bad", `${earlier} is not healthy on the new schema, so a rollback is not safe.`);
  return state("warn", "No health check has shown whether a rollback is safe.");
}

/** @param {Deployment} deployment */
export function drawRehearsal({ rehearsal }) {
  if (!rehearsal?.result) return null;
  const { revision, result: { outcome, problem, backupTime, timings = [], notes = [], rollback } } = rehearsal;
  const hasPassed = outcome === "checked" || outcome === "restored" && problem?.kind === "no-check";
  const verdict = hasPassed ? `Passed${problem ? `, but not checked: ${problem.text}` : ""}`
    : `${outcome === "failed" ? "Failed" : "Not made"}; production is unchanged`;
  return section("Rehearsal", h("div.sheet.padded.stack", {},
    h("div", {}, state(!hasPassed ? "bad" : problem ? "warn" : "good", verdict),
      backupTime && aside(`The copy had the data of ${when(backupTime)}.`)),
    timings.map(each => h("div", {}, `${each.component} ${each.isJob ? "took" : "ran after"} ${span(each.milliseconds)}`)),
    hasPassed && h("div", {}, drawRollback(revision ? `Revision ${revision}` : "The earlier revision", rollback)),
    notes.map(text => aside(text))));
}
