// One deployment, with its steps and its log. The cluster drives it, so the reader may leave.

import { dotted } from "../applications/release.js";
import { assemblyLink } from "../base/address.js";
import { change, get, getList, path, save, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { activityOf, displayName, previewOf, rowOf } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { may } from "../base/session.js";
import { clock, plain, span, when } from "../base/words.js";
import { gitLink } from "../git/calls.js";
import { askDeploy } from "../git/dialogs.js";
import { commitLabel } from "../git/words.js";
import { drawChanges } from "../parts/changes.js";
import { confirmLoss } from "../parts/dialog.js";
import { button } from "../parts/forms.js";
import { aside, head, link, loaded, section, state as drawTone, warning, webLink } from "../parts/layout.js";
import { lastLinesOf } from "../parts/lines.js";
import { drawNotes } from "../parts/plan.js";
import { sentence } from "../parts/sentences.js";
import { deploymentLink, onNewGateway } from "./calls.js";
import { Following } from "./progress.js";
import { restoreDraft } from "./proposal.js";
import { drawRehearsal } from "./rehearsal.js";
import { ValueForm, takesValues } from "./values.js";
import { authorOf, drawState, lackWords, stepTitles, timeTaken, titleOf, tones } from "./words.js";

/** @param {Deployment} deployment */
function askCancel({ organisation, assembly, number }) {
  const effect = "A build stops, and an update that has begun is taken back. A launch that has begun stays until you destroy it.";
  confirmLoss("Cancel deployment", `${number} of ${assembly}`, effect,
    () => onNewGateway(() => change("POST", withQuery(path`deployments/${assembly}/${number}/cancel`, { organisation }))));
}

/** @param {Deployment} deployment */
function buttons(deployment) {
  const { organisation, assembly, state, endedAt, cancellation, source } = deployment;
  const isLaunched = rowOf(assembly)?.organisation === organisation;
  const copy = deployment.rehearsal?.keptCopy;
  const form = isLaunched ? assemblyLink(assembly, source.kind === "settings" ? "variables" : "update") : "#/launch";
  return [
    isLaunched && h("a.button", { class: state !== "failed" && "main", href: assemblyLink(assembly) },
      source.preview ? "Show preview" : "Show application"),
    source.kind === "git" && !source.preview && h("a.button", { href: gitLink(deployment) }, "Show repository"),
    copy && rowOf(copy) && h("a.button", { href: assemblyLink(copy) }, "Show the copy"),
    may("operator", organisation) && [
      !endedAt && !cancellation && button("Cancel deployment…", () => askCancel(deployment)),
      state === "failed" && source.kind === "git" && activityOf(assembly, organisation)?.deployment?.number === deployment.number
        && button("Deploy again…", () => askDeploy(deployment)),
      state === "failed" && source.kind !== "git" && !source.preview
        && h("a.button", { href: form, onclick: () => restoreDraft(deployment) }, "Deploy again…"),
    ],
  ];
}

/** @param {Deployment} deployment */
function subtitle(deployment) {
  const { organisation, assembly, revision, time, endedAt, source: { commit } } = deployment;
  const activity = previewOf(assembly)?.activity ?? activityOf(assembly, organisation);
  return [
    h("div.release", {}, titleOf(deployment)),
    dotted(drawState(deployment), commit && commitLabel(commit, activity), revision !== undefined && `revision ${revision}`,
      authorOf(deployment), when(time), endedAt && `took ${timeTaken(deployment)}`, organisation !== "default" && organisation),
  ];
}

/** @param {DeploymentStep} step */
function drawStep({ kind, state, startedAt, endedAt }) {
  const took = span((endedAt ? Date.parse(endedAt) : Date.now()) - Date.parse(startedAt));
  return h("li", {}, drawTone(tones[state] ?? "idle", `${stepTitles[kind] ?? kind}: ${state}`),
    aside(`${clock(startedAt)}, ${endedAt ? "took" : "for"} ${took}`));
}

/** @param {DeploymentProgress} progress @param {string[]} failingLines @param {string} [engineWarning] */
function drawOutcome({ deployment, waitsFor }, failingLines, engineWarning) {
  const { assembly, state, reason, endedAt, changed, addresses = [], warnings = [] } = deployment;
  const [first, ...rest] = plain(reason?.text ?? "", assembly).split("\n");
  const hasFailed = state === "failed";
  return [
    reason && h("div.need", { class: hasFailed && "bad", role: hasFailed ? "alert" : "status" },
      h("div", {}, lackWords(reason) ?? sentence(first), lastLinesOf(rest.length ? rest : failingLines))),
    !endedAt && engineWarning && warning(engineWarning),
    waitsFor && warning(["It waits for ", link(deploymentLink({ ...deployment, number: waitsFor }), `deployment ${waitsFor}`), "."]),
    warnings.map(warning),
    state === "stored" && aside(`${assembly} is stopped, so nothing has run yet.`),
    changed === false && aside(`${assembly} had this content already.`),
    state === "succeeded" && addresses.length > 0 && h("div.row.addresses", {}, addresses.map(each => h("span", {}, webLink(each)))),
    state === "succeeded" && !addresses.length && !deployment.source.preview && rowOf(assembly) && !rowOf(assembly)?.addresses
      && aside("It has no web address. ", link(assemblyLink(assembly, "routes"), "Give it one")),
    !endedAt && aside("You can leave this page. The cluster goes on."),
  ];
}

/**
 * Returns the last lines of the first run that has ended badly during a deployment. Its record has no lines of logs.
 * @param {Deployment} deployment
 */
async function loadCrash({ assembly, steps, endedAt = "" }) {
  /** @type {List<TimelineEntry>} */
  const { items } = await getList(path`assemblies/${assembly}/timeline`);
  const [start, end] = [steps.find(step => step.kind === "rollout")?.startedAt ?? "", endedAt].map(Date.parse);
  const during = items.filter(({ time }) => Date.parse(time) >= start && Date.parse(time) <= end);
  return during.reverse().find(({ tone, lastLines }) => tone === "bad" && lastLines?.length)?.lastLines ?? [];
}

/** @param {Visit} visit @returns {Draw} */
export function deploymentView({ signal, name, part, query }) {
  const following = new Following(signal, path`deployments/${name}/${part}`, query.get("organisation") ?? undefined);
  /** @type {Loaded<{warning?: string}>} */
  const engine = new Resource(signal, async () => following.value?.isComplete ? {} : get("engine"), 10);
  /** @type {Loaded<string[]> | undefined} */
  let crash;
  const failingLines = (/** @type {Deployment} */ deployment) => {
    if (deployment.state !== "failed") return [];
    if (deployment.reason?.kind === "build-failed") return following.lastOfBuild;
    if (deployment.reason?.kind !== "rollout" || rowOf(name)?.organisation !== deployment.organisation) return [];
    crash = crash ?? new Resource(signal, () => loadCrash(deployment), 0);
    return crash.value ?? [];
  };
  const values = new ValueForm();
  const download = () => save(new Blob([following.log]), `${name}-deployment-${part}.log`);
  return () => {
    const shown = following.value?.deployment;
    return [
      head(`Deployment ${part} of ${displayName(name)}`, shown && subtitle(shown), shown && buttons(shown)),
      loaded(following, "this deployment", progress => {
        const { steps, notes = [], changes = [] } = progress.deployment;
        return [
          h("div.stack", {}, drawOutcome(progress, failingLines(progress.deployment), engine.value?.warning),
            takesValues(progress.deployment) && values.draw(progress.deployment),
            steps.length > 0 && h("ol.steps.sheet.padded", { "aria-label": "Steps" }, steps.map(drawStep))),
          drawRehearsal(progress.deployment),
          section("Log",
            h("div.log.latest.deployed", { role: "region", "aria-label": "Deployment log", tabindex: 0 },
              h("pre", {}, following.pieces)),
            following.log && button("Download", download, { class: "slim" })),
          notes.length + changes.length > 0
            && section("Changes", [drawNotes(notes), changes.length > 0 && h("div.sheet.padded", {}, drawChanges(changes))]),
        ];
      }),
    ];
  };
}
