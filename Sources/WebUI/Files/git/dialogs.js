// The questions about a git source.

import { call, change } from "../base/api.js";
import { h } from "../base/draw.js";
import { ask, confirmLoss, tell } from "../parts/dialog.js";
import { bind, button, field } from "../parts/forms.js";
import { row } from "../parts/layout.js";
import { changeSource, gitAddress, gitLink } from "./calls.js";
import { placeFields, tokenField, userField } from "./form.js";

/** @param {string} label @param {string} value @param {Content} [hint] */
export function copyField(label, value, hint) {
  const onfocus = (/** @type {{target: HTMLInputElement}} */ event) => event.target.select();
  return field(label, "shown", { value, readonly: true, onfocus }, hint);
}

/** @param {GitSource} source */
export function askSettings(source) {
  const { branch = "", tags = "", folder = "", file = "", pollSeconds = 30 } = source;
  /** @type {Values} */
  const before = { url: source.url, follows: tags ? "tags" : "branch", branch, tags, folder, file, pollSeconds: String(pollSeconds) };
  const draft = { ...before };
  ask({
    title: `The source of ${source.assembly}`,
    body: () => [
      field("Repository URL", "url", { required: true, ...bind(draft, "url") }, "It can move only within its host."),
      placeFields(draft),
      field("Seconds between polls", "pollSeconds", { type: "number", min: 2, max: 3600, required: true, ...bind(draft, "pollSeconds") }),
      h("p", {}, "Another commit, folder or file is deployed at once."),
    ],
    verb: "Save",
    async submit() {
      const edited = (/** @type {string} */ name) => draft[name].trim() === before[name] ? undefined : draft[name].trim();
      // An empty text resets the field that was set, which leaves the default branch.
      const followed = draft[draft.follows].trim() ? { [draft.follows]: edited(draft.follows) } : { [before.follows]: "" };
      const seconds = Number(edited("pollSeconds")) || undefined;
      const fields = { ...followed, url: edited("url"), folder: edited("folder"), file: edited("file"), pollSeconds: seconds };
      tell("The source is changed.", await changeSource(source, fields));
    },
  });
}

/** @param {GitSource} source */
export function askToken(source) {
  const draft = { token: "", user: "" };
  ask({
    title: `A new token for ${source.assembly}`,
    body: () => [tokenField(draft, true), userField(draft)],
    verb: "Set",
    async submit() {
      tell("The token is set.", await changeSource(source, { token: draft.token.trim(), user: draft.user.trim() || undefined }));
    },
  });
}

/** @param {GitSource} source */
export function askHostKey(source) {
  const effect = "Do this only if you know that the host has a new key. Otherwise another machine may be posing as it.";
  confirmLoss("Accept", "the host's new key", effect,
    async () => tell("The new key is pinned.", await changeSource(source, { resetsHostKey: true })));
}

/** @param {GitSource} source */
export async function showHook(source) {
  const address = gitAddress(source, "/hook");
  /** @type {{url: string, secret: string, signingToken?: string}} */
  let hook = await call("POST", address, {});
  const renew = async () => hook = await change("POST", address, { renew: true });
  ask({
    title: `The webhook of ${source.assembly}`,
    body: task => [
      h("p", {}, "Add it at the forge, for pushes, tags and pull requests. The cluster then looks at once, and not at its next poll."),
      copyField("URL", hook.url), copyField("Secret", hook.secret, "A new secret ends the old one at once."),
      hook.signingToken && copyField("Signing token", hook.signingToken, "GitLab takes it in place of the secret."),
      row(button("Make a new secret", () => task.run(renew), { class: "slim" })),
    ],
  });
}

/** @param {import("./calls.js").SourceName} source */
export function askDeploy(source) {
  ask({
    title: `Deploy ${source.assembly} again?`,
    body: () => h("p", {}, "The newest commit is deployed, even if it has failed before or was rolled back."),
    verb: "Deploy",
    async submit() {
      await changeSource(source, { deploys: true });
      location.hash = gitLink(source, 0);
    },
  });
}

/** @param {GitSource} source */
export function askDisconnect(source) {
  confirmLoss("Disconnect", source.assembly,
    "Pushes deploy nothing any more. The token, the deploy key and the previews of pull requests are deleted. The assembly stays.",
    () => change("DELETE", gitAddress(source)));
}
