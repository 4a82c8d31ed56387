// The views of git sources: their list, one source, and an assembly's tab. A source may have no assembly yet.

import { drawNotices } from "../applications/release.js";
import { assemblyLink } from "../base/address.js";
import { Problem, call, change, get, getList } from "../base/api.js";
import { h } from "../base/draw.js";
import { activityOf, rowOf } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { may } from "../base/session.js";
import { count } from "../base/words.js";
import { mayChange } from "../assembly/actions.js";
import { deploymentLink } from "../deployments/calls.js";
import { report } from "../parts/dialog.js";
import { button } from "../parts/forms.js";
import { aside, empty, facts, head, help, link, loaded, row, section, table } from "../parts/layout.js";
import { sentence } from "../parts/sentences.js";
import { gitAddress, gitLink, onGitGateway } from "./calls.js";
import { askDeploy, askDisconnect, askHostKey, askSettings, askToken, copyField, showHook } from "./dialogs.js";
import { RepositoryForm } from "./form.js";
import { previewSections } from "./previews.js";
import { commitWords, drawSourceState, followedWords, otherRevisionWords } from "./words.js";

const nudgeMilliseconds = 3000;

/**
 * Returns null if there is no such source.
 * @param {import("./calls.js").SourceName} name @returns {Promise<GitDetail | null>}
 */
async function loadSource(name) {
  try {
    return await onGitGateway(() => get(gitAddress(name)));
  } catch (error) {
    const { status, subject } = Problem.from(error);
    if (status === 404 && subject !== "path") return null;
    throw error;
  }
}

/** @param {GitDetail} detail */
const lacksDeployKey = ({ fault, publicKey }) => fault?.kind === "denied" && publicKey !== undefined;

/** @param {GitDetail} detail */
function drawCommit(detail) {
  const { source, head: commit, deployment: number } = detail;
  const other = otherRevisionWords(detail);
  return commit && [
    commitWords(commit), number && aside(link(deploymentLink({ ...source, number }), `Deployment ${number}`)), other && aside(other),
  ];
}

/** @param {GitDetail} detail */
function drawFaults(detail) {
  const { source, fault, forgeFault, publicKey = "" } = detail;
  /** @param {GitFault} found */
  const remedy = ({ kind }) => may("operator", source.organisation) && (
    kind === "host-key" ? button("Accept the new key…", () => askHostKey(source))
      : kind === "denied" ? button("Give a token…", () => askToken(source))
        : kind !== "busy" && button("Check the source…", () => askSettings(source)));
  return [
    fault && h("div.need.bad", { role: "alert" }, h("div", {}, sentence(fault.text)), !lacksDeployKey(detail) && remedy(fault)),
    lacksDeployKey(detail) && copyField("Deploy key", publicKey, "Add this deploy key to the repository. It needs only to read."),
    forgeFault && h("div.need", {}, h("div", {}, sentence(`Statuses and previews wait: ${forgeFault.text}`)), remedy(forgeFault)),
  ];
}

/** @param {GitDetail} detail */
function drawSource(detail) {
  const { source, hasToken, publicKey, knownHosts, forks } = detail;
  const look = () => report(change("POST", gitAddress(source, "/look")), "The cluster looks at the repository.");
  return h("div.stack", {},
    drawFaults(detail),
    facts({
      Repository: source.url, Follows: followedWords(source), Folder: source.folder, File: source.file, State: drawSourceState(detail),
      Commit: drawCommit(detail), Reason: detail.reason && sentence(detail.reason.split("\n")[0]),
      Token: hasToken ? "set" : "none", Forge: source.forge?.kind,
      "Deploy key": publicKey && !lacksDeployKey(detail) && h("code", {}, publicKey), "Host key": knownHosts && h("pre", {}, knownHosts),
      Forks: forks && `${count(forks, "pull request")} without a preview, because forks are not built`,
    }),
    may("operator", source.organisation) && !source.removedAt && row(
      button("Look now", look), button("Deploy again…", () => askDeploy(source)), button("Webhook…", () => report(showHook(source))),
      button("Change source…", () => askSettings(source)), button("New token…", () => askToken(source)),
      button("Disconnect…", () => askDisconnect(source))));
}

/**
 * New values first reach the release that is live. The commit is deployed again only if that succeeds.
 * @param {GitDetail} detail @param {number} after
 */
function drawWait({ source, fault }, after) {
  const activity = activityOf(source.assembly, source.organisation);
  if (after && activity?.deployment && activity.deployment.number > after) return drawNotices(activity);
  return h("p.need.busy", { role: "status" },
    fault ? "The deployment begins when the repository can be read." : "The cluster fetches the commit. You can leave this page.");
}

/** @param {Visit} visit @returns {Draw} */
export function sourceView({ signal, name, query }) {
  const follows = query.has("follow");
  let nudgedAt = 0;
  /** @param {GitDetail} detail */
  const follow = async detail => {
    const { source, isDeployed, deployment: number } = detail;
    const isNew = isDeployed && number && number > Number(query.get("after"));
    if (isNew && !signal.aborted) location.replace(deploymentLink({ ...source, number }));
    if (!lacksDeployKey(detail) || !may("operator", source.organisation) || Date.now() - nudgedAt < nudgeMilliseconds) return;
    nudgedAt = Date.now();
    await call("POST", gitAddress(source, "/look"));
  };
  const found = new Resource(signal, async () => {
    const detail = await loadSource({ assembly: name, organisation: query.get("organisation") ?? undefined });
    if (detail && follows) await follow(detail);
    return detail;
  }, follows ? 1 : 5);
  return () => [
    head(`Repository of ${name}`, link("#/git", "All repositories"),
      rowOf(name) && h("a.button", { href: assemblyLink(name) }, "Show application")),
    loaded(found, "the repository", detail => !detail ? empty(`${name} follows no repository, or you may not see it.`) : [
      follows && drawWait(detail, Number(query.get("after"))),
      drawSource(detail),
    ]),
  ];
}

/** @param {Visit} visit @returns {Draw} */
export function sourcesView({ signal }) {
  /** @type {Loaded<List<GitDetail>>} */
  const list = new Resource(signal, () => onGitGateway(() => getList("git")), 10);
  return () => [
    head("Repositories", ["Each push to one of these is deployed. ", help("git", "", "About deploying from git")]),
    loaded(list, "the repositories", ({ items }) => table(items, each => gitLink(each.source), {
      "Application.roomy": ({ source }) => [link(gitLink(source), source.assembly), aside(source.url), aside(followedWords(source))],
      "Commit.wide": drawCommit,
      State: drawSourceState,
    }, ["No application follows a repository. ", link("#/launch", "Launch from one")])),
  ];
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function gitTab(visit) {
  const { signal, name } = visit;
  const found = new Resource(signal, () => loadSource({ assembly: name }), 5);
  const drawPreviews = previewSections(visit);
  const form = new RepositoryForm(signal, [], name);
  return assembly => [
    section("Repository", loaded(found, "the repository", detail => detail ? drawSource(detail) : [
      aside(`${name} follows no repository. `, help("git", "", "About deploying from git")), mayChange(assembly) && form.draw(),
    ])),
    drawPreviews(assembly),
  ];
}
