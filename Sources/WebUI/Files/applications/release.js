// The live release, the notable deployment and the previews of an application. Its row and its header show the same.

import { assemblyLink } from "../base/address.js";
import { h } from "../base/draw.js";
import { live, rowOf } from "../base/live.js";
import { ago, condition, plain, who } from "../base/words.js";
import { deploymentLink } from "../deployments/calls.js";
import { activityWords, authorOf, lackWords, titleOf } from "../deployments/words.js";
import { gitLink } from "../git/calls.js";
import { commitLabel } from "../git/words.js";
import { aside, link, state, webLink } from "../parts/layout.js";
import { clausesOf } from "../parts/sentences.js";

/** @type {Values} */
export const previewTones = { deploying: "busy", running: "good", failed: "bad", removing: "busy" };

/** @param {Content[]} parts */
export const dotted = (...parts) => parts.filter(Boolean).map((part, index) => [index > 0 && " · ", part]);

/** @param {Release} release */
function originOf(release) {
  const { cause, commit, by, time } = release;
  const age = time ? ` ${ago(time)}` : "";
  if (cause === "failure") return [commit?.author, `restored after a failure${age}`];
  if (cause === "rollback" || cause === "cancel") return [commit?.author, `restored by ${who(release)}${age}`];
  return [commit ? commit.author : by && who(release), age.trim()];
}

/** @param {Summary} assembly */
export const liveTag = ({ state }) => state?.state === "running" ? h("span.tag.good", {}, "Live") : h("span.tag", {}, "Last ran");

/** @param {Row | undefined} row @param {Activity} [activity] */
export function drawLive(row, activity) {
  // A gateway of release 0.5 does not say what is live.
  if (!live.overview?.activities) return h("div");
  if (!row?.live) return h("div.release.quiet", {}, "Nothing is live yet");
  const { commit } = row.live;
  return h("div.release", {},
    h("div.brief", {}, liveTag(row), " ", commit ? commit.subject : "An upload"),
    aside(dotted(commit && commitLabel(commit, activity), ...originOf(row.live))));
}

/** @param {Deployment} deployment */
function deploymentNotice(deployment) {
  const { number, assembly, endedAt, reason, time, source } = deployment;
  const href = deploymentLink(deployment);
  const cause = reason && (lackWords(reason) ?? clausesOf(plain(reason.text.split("\n")[0], assembly)).words);
  const subject = source.kind === "git" ? "The push" : "The deployment of";
  return h("div.need", { key: href, class: endedAt ? "bad" : "busy" },
    h("div", {}, link(href, `${subject} “${titleOf(deployment)}” ${endedAt ? "has failed" : activityWords(deployment)}`),
      cause && h("div.small.brief", {}, cause),
      aside(dotted(source.commit && commitLabel(source.commit), authorOf(deployment), ago(time), `deployment ${number}`))),
    h("a.button.slim", { href }, !endedAt ? "Follow" : reason?.missing ? "Give the values" : "Show why"));
}

/**
 * Tells a deployment that is under way or has failed, and a repository that cannot be read.
 * @param {Activity} [activity]
 */
export function drawNotices(activity) {
  const fault = activity?.repository?.fault;
  return activity && [
    activity.deployment && deploymentNotice(activity.deployment),
    fault && h("div.need.bad", { key: "repository" },
      h("div", {}, "The repository cannot be read, so no push is deployed.", aside(clausesOf(fault.text).words)),
      h("a.button.slim", { href: gitLink(activity) }, "Show repository")),
  ];
}

/**
 * Whether a problem only repeats that a failed deployment was rolled back.
 * @param {ClusterProblem} trouble @param {Activity} [activity]
 */
export const isNoticed = ({ topic, cause }, activity) =>
  topic === "rollout" && cause?.kind === "last-update-failed" && Boolean(activity?.deployment?.endedAt);

/** @param {{pullRequest?: number, key: string, title?: string}} preview */
export const previewTitle = ({ pullRequest, key, title }) => pullRequest ? `#${pullRequest} ${title ?? ""}`.trim() : `Preview ${key}`;

/** @param {string} [href] */
export const pullLink = href => href && webLink(href, "Pull request");

/** @param {Preview} preview @param {string} organisation */
function previewItem(preview, organisation) {
  const { copy, deployment: number, addresses: [address] } = preview;
  const deployed = number && deploymentLink({ organisation, assembly: copy, number });
  const href = rowOf(copy) ? assemblyLink(copy) : deployed;
  const hasRun = preview.state === "running";
  const row = hasRun ? rowOf(copy) : undefined;
  const words = row?.tone === "bad" ? "failing" : preview.state;
  return h("li", { key: copy },
    h("div", {}, href ? link(href, previewTitle(preview)) : previewTitle(preview)),
    aside(dotted(address && webLink(address, address.replace(/^https?:\/\//, "")), pullLink(preview.link))),
    h("div", {}, state(row?.tone ?? previewTones[preview.state] ?? "idle", !hasRun && deployed ? link(deployed, words) : words)));
}

/** @param {Activity | undefined} activity @param {Row[]} copies The copies that drills and rehearsals have made. */
export function drawPreviews(activity, copies = []) {
  const items = [
    ...(activity?.previews ?? []).map(preview => previewItem(preview, activity?.organisation ?? "")),
    ...(activity?.waiting ?? []).map(({ number, title, link: href }) => h("li", { key: number },
      h("div", {}, previewTitle({ pullRequest: number, key: "", title })), aside(pullLink(href)),
      h("div", {}, state("idle", "waits for a place")))),
    ...copies.map(copy => h("li", { key: copy.name },
      h("div", {}, link(assemblyLink(copy.name), "A copy for a drill or a rehearsal")), aside(copy.name),
      h("div", {}, state(copy.tone, condition(copy))))),
  ];
  return items.length > 0 && h("ul.previews", { "aria-label": "Previews" }, items);
}
