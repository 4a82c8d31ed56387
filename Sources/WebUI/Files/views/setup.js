// The steps that are left to set up a new cluster. The list follows from the cluster's state, so nothing is stored there.

import { get, getList } from "../base/api.js";
import { h } from "../base/draw.js";
import { live } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { isAdmin } from "../base/session.js";
import { askChannel } from "../incidents/channels.js";
import { button } from "../parts/forms.js";
import { aside, section, state } from "../parts/layout.js";
import { askDomain } from "./domain.js";
import { askBucket } from "./offsite.js";

const hiddenKey = "megam-setup-hidden";

/** @typedef {{domain: import("./domain.js").Domain, offsite: Offsite, channels: List<Channel>}} Setup */

/** @returns {Promise<Setup>} */
async function load() {
  const [domain, offsite, channels] = await Promise.all([get("domain"), get("offsite"), getList("channels")]);
  return { domain, offsite, channels };
}

/** @param {Setup} setup @param {Overview} overview */
function stepsOf({ domain, offsite, channels }, { assemblies }) {
  const slim = { class: "slim" };
  return [
    { title: "Domain", isDone: Boolean(domain.domain), reason: "Applications get their addresses below it.",
      action: button("Set a domain…", () => askDomain(domain), slim) },
    { title: "Bucket", isDone: Boolean(offsite.status), reason: "Without one, backups are lost with the machines.",
      action: button("Set a bucket…", () => askBucket(), slim) },
    // An organisation's channel hears nothing of the cluster, and a heartbeat tells of no incident.
    { title: "Notifications", isDone: channels.items.some(each => !each.organisation && each.kind !== "heartbeat"),
      reason: "Without a channel, nobody is told of an incident.", action: button("Set up notifications…", () => askChannel([]), slim) },
    { title: "First application", isDone: assemblies.length > 0, reason: "Paste a repository's URL, or drop a project's folder.",
      action: h("a.button.slim", { href: "#/launch" }, "Deploy an application…") },
  ];
}

/** @param {AbortSignal} signal @returns {Draw} */
export function setupSection(signal) {
  const isWanted = () => isAdmin() && !localStorage.getItem(hiddenKey);
  const setup = isWanted() ? new Resource(signal, load, 60) : undefined;
  return () => {
    const steps = setup?.value && live.overview && isWanted() ? stepsOf(setup.value, live.overview) : [];
    return steps.some(step => !step.isDone) && section("Left to set up",
      h("ul.sheet.padded.setup", {}, steps.map(({ title, isDone, reason, action }) => h("li", { key: title },
        state(isDone ? "good" : "idle", isDone ? `${title}: done` : title), !isDone && [aside(reason), action]))),
      button("Hide this list", () => localStorage.setItem(hiddenKey, "true"), { class: "bare" }));
  };
}
