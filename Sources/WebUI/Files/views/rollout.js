// Upgrades and rounds of reboots, which admins order in the view of the nodes.

import { change, get } from "../base/api.js";
import { h } from "../base/draw.js";
import { nodes } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { isAdmin } from "../base/session.js";
import { count } from "../base/words.js";
import { ask, confirmLoss, report, tell } from "../parts/dialog.js";
import { button, checkbox, field } from "../parts/forms.js";

function askUpgrade() {
  ask({
    title: "Upgrade all machines",
    body: () => [
      h("p", {}, "The cluster is backed up, and then upgraded one machine at a time. At the first failure that machine is put back."),
      field("URL of the packages", "url", { type: "url", required: true }, "A release, or the files of make deb with their SHA256SUMS."),
      field("Release key", "releaseKey", {}, "A fingerprint that replaces the key that the cluster knows. Usually it stays empty."),
      checkbox("Accept these packages without checking a signature", "allowUntrusted"),
      checkbox("Accept a newer stored format, from which only a restore leads back", "raiseFormats"),
    ],
    verb: "Upgrade",
    async submit({ url, releaseKey, allowUntrusted, raiseFormats }) {
      // A gateway of 0.4 may answer, which refuses fields that it does not know.
      const trust = { releaseKey: releaseKey || undefined, allowUntrusted: allowUntrusted ? true : undefined };
      tell("The upgrade has begun.", await change("POST", "upgrade", { url, raiseFormats: Boolean(raiseFormats), ...trust }));
    },
  });
}

/**
 * Returns the buttons for the view's head, and the news of the last rollout.
 * @param {AbortSignal} signal
 */
export function rolloutParts(signal) {
  /** @type {Loaded<{message: string, rollout?: {state: string, isCancelled: boolean}}> | undefined} */
  const news = isAdmin() ? new Resource(signal, () => get("rollout"), 5) : undefined;
  return {
    buttons() {
      if (!news || news.value?.rollout?.state === "running" || !nodes().some(node => node.record.system)) return null;
      const waiting = nodes().filter(node => node.up && node.record.system?.needsReboot).length;
      const reboot = () => confirmLoss("Reboot", count(waiting, "machine"),
        "They are drained and rebooted one at a time. An instance with a volume is down meanwhile.",
        () => change("POST", "reboot", { waiting: true }));
      return [waiting > 0 && button("Reboot…", reboot), button("Upgrade…", askUpgrade)];
    },
    news() {
      const rollout = news?.value?.rollout;
      if (!rollout || rollout.state === "done") return null;
      const cancel = () => report(change("DELETE", "rollout"), "It ends after this machine.");
      return h("div.need", { role: "status", class: rollout.state === "failed" && "bad" }, h("div", {}, news?.value?.message),
        rollout.state === "running" && !rollout.isCancelled && button("Cancel", cancel));
    },
  };
}
