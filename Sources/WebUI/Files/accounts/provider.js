// The way to the OpenID Connect provider, and back. The attempt's secret stays in this tab, so any gateway can finish it.

import { Problem, call, calls, change, get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { ago } from "../base/words.js";
import { confirmLoss, report, tell } from "../parts/dialog.js";
import { button } from "../parts/forms.js";
import { aside, section } from "../parts/layout.js";

const attemptKey = "megam-sign-on";
/** @type {Loaded<{provider?: string, pageURL?: string, passwordsAreOff?: boolean}> | undefined} */
let offer;
let offering = new AbortController();

calls.addEventListener("changed", () => offer = undefined);

function offered() {
  if (!offer) {
    offering.abort();
    offering = new AbortController();
    offer = new Resource(offering.signal, () => get("sign-on"), 0);
  }
  return offer.value ?? {};
}

/** @param {boolean} connects Whether it adds the provider to the present account, and logs nobody in. */
async function leave(connects) {
  const { url, secret } = await call("POST", "sign-on/start");
  sessionStorage.setItem(attemptKey, JSON.stringify({ secret, connects, hash: location.hash }));
  location.assign(url);
}

/**
 * The provider sends the browser back to one address, and a tab's storage belongs to an origin.
 * @param {string} text @param {string} pageURL @param {boolean} connects
 */
function drawWayOut(text, pageURL, connects) {
  const { origin, host } = new URL(pageURL);
  if (origin === location.origin) return button(text, () => report(leave(connects)));
  return h("a.button", { href: pageURL + location.hash }, `Go to ${host} to sign on`);
}

export const passwordsAreOff = () => Boolean(offered().passwordsAreOff);

export function drawProviderButton() {
  const { provider, pageURL } = offered();
  return pageURL && drawWayOut(`Sign on with ${provider}`, pageURL, false);
}

/** @param {Pick<Person, "suspendedFrom">} person */
export const isSuspended = ({ suspendedFrom }) => suspendedFrom !== undefined && Date.parse(suspendedFrom) <= Date.now();

/** @param {Person} person @param {boolean} isOwn */
export function drawIdentity(person, isOwn) {
  const { email, hasIdentity, hasFormerProvider, lastSignOnAt, signOnHasLapsed, sponsor } = person;
  const { provider, pageURL } = offered();
  if (!pageURL && !hasIdentity) return null;
  const disconnect = () => confirmLoss("Disconnect", email, "They lose the roles of their groups, and the sessions of the provider.",
    () => change("DELETE", path`people/${email}/identity`));
  const state = [
    aside(lastSignOnAt ? `Connected to an account at a provider. The last sign-on was ${ago(lastSignOnAt)}.` : "Not connected."),
    hasFormerProvider
      && aside("That provider was removed or replaced. The roles of its groups stay until an admin disconnects the account."),
    sponsor && aside(`Let in by ${sponsor}.`),
    isSuspended(person) && aside(hasIdentity && !hasFormerProvider
      ? "Suspended until the next sign-on through the provider."
      : "Suspended with the admin who has let them in. A new login link from you ends that, and deletes their password and keys."),
    signOnHasLapsed && !isOwn && !isSuspended(person)
      && aside("The provider may no longer admit them, but any keys, SSH keys and password still work. ",
        "To end that, disable them under Edit."),
  ];
  return section("Single sign-on", state, isOwn
    ? (!hasIdentity || hasFormerProvider) && pageURL && drawWayOut(`Connect to ${provider}`, pageURL, true)
    : hasIdentity && button("Disconnect…", disconnect, { class: "slim" }));
}

/** @param {string} reason */
const tellFailure = reason => tell("The sign-on has failed.", { warnings: [reason] });

/**
 * Tries again while no gateway answers.
 * @param {() => Promise<unknown>} finish
 */
async function persevere(finish) {
  try {
    await finish();
  } catch (error) {
    const problem = Problem.from(error);
    if (problem.isPassing && problem.code !== "provider-failed") setTimeout(() => persevere(finish), 2000);
    else tellFailure(problem.message);
  }
}

/**
 * Finishes a sign-on if the provider has just sent the browser back.
 * @param {(token: string) => unknown} useLink
 */
export function returnFromProvider(useLink) {
  const query = new URLSearchParams(location.search);
  // Some providers send a refusal without the state.
  const isRefusal = query.has("error") && sessionStorage.getItem(attemptKey) !== null;
  if (!query.has("state") && !isRefusal) return;
  const { secret, connects, hash } = JSON.parse(sessionStorage.getItem(attemptKey) ?? "{}");
  sessionStorage.removeItem(attemptKey);
  // The code must stay neither in the address bar nor behind the Back button.
  history.replaceState(null, "", location.pathname + (hash || "#/"));
  const answer = { secret, state: query.get("state"), code: query.get("code") };
  const advice = query.get("error") === "invalid_scope"
    ? ". An admin can assign that scope to the client at the provider, or stop asking for it under People, Sign-on." : "";
  if (!secret) tellFailure("It has not begun in this tab. Begin it again.");
  else if (!answer.code) tellFailure(`The provider answers: ${query.get("error_description") ?? query.get("error")}${advice}`);
  else if (connects) persevere(() => change("POST", "session/identity", answer).then(() => tell("Your account is connected.")));
  else persevere(async () => useLink((await call("POST", "sign-on/finish", answer)).token));
}
