// The cluster's bucket, which takes the backups of the store and of the volumes. It is for admins.

import { change, get } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { isAdmin } from "../base/session.js";
import { ago, bytes, count, plain, span } from "../base/words.js";
import { ask, confirmLoss, report, reveal, tell } from "../parts/dialog.js";
import { drillLines } from "../parts/drills.js";
import { button, choice, field } from "../parts/forms.js";
import { aside, empty, help, loaded, row, section, state, warning } from "../parts/layout.js";

const intervals = [["900", "15 minutes"], ["3600", "1 hour"], ["21600", "6 hours"], ["86400", "1 day"]];
const drillIntervals = [["86400", "Each day"], ["604800", "Each week"], ["2592000", "Every 30 days"], ["", "Never"]];
const usualDrillBytes = 10 * 2 ** 30;
const shownVolumes = 5;

/**
 * People copy the plain URL from their store's console, or restic's form without a scheme.
 * @param {string} typed
 */
function bucketAddress(typed) {
  const place = typed.trim().replace(/\/+$/, "").replace(/^s3:(?!\/\/)/, "");
  return `s3:${place.includes("//") ? "" : "https://"}${place}`;
}

/** @param {string} key */
const revealKey = key => reveal("The recovery key", key, "Keep it outside the cluster. Nothing else opens the backups in the bucket.");

/** @param {OffsiteStatus} [present] */
export function askBucket(present) {
  const every = String(present?.everySeconds ?? 3600);
  const options = intervals.some(([seconds]) => seconds === every) ? intervals : [[every, span(Number(every) * 1000)], ...intervals];
  ask({
    title: "The cluster's bucket",
    body: () => [
      field("Bucket", "to", { required: true, value: present?.to, placeholder: "https://HOST/BUCKET/PREFIX" },
        "Any S3-compatible store. The bucket must exist."),
      field("Access key", "accessKey", { required: true }),
      field("Secret key", "secretKey", { required: true, type: "password", autocomplete: "new-password" }),
      h("div.halves", {},
        field("Region", "region", { placeholder: "as the store says" }),
        choice("Back the cluster up every", "every", options, { value: every })),
      aside("The keys are tried at once, and the first backup begins."),
    ],
    verb: "Save",
    async submit({ to, accessKey, secretKey, region, every }) {
      /** @type {Offsite} */
      const { recoveryKey } = await change("PUT", "offsite", {
        to: bucketAddress(to), accessKey: accessKey.trim(), secretKey: secretKey.trim(), region: region.trim() || undefined,
        everySeconds: Number(every),
      });
      if (recoveryKey) revealKey(recoveryKey);
      else tell("The bucket is set, and a backup is ordered.");
    },
  });
}

/** @param {number} seconds */
const drillInterval = seconds => drillIntervals.find(([each]) => each === String(seconds))?.[1] ?? `Every ${span(seconds * 1000)}`;

/** @param {OffsiteStatus} status */
function askDrills({ drillSeconds, drillBytes = usualDrillBytes }) {
  const every = String(drillSeconds ?? "");
  const isListed = drillIntervals.some(([seconds]) => seconds === every);
  const options = isListed ? drillIntervals : [[every, drillInterval(Number(every))], ...drillIntervals];
  ask({
    title: "Regular drills",
    body: () => [
      choice("Restore each backup into a copy", "every", options, { value: every }),
      field("Up to, in GiB", "size", { required: true, type: "number", min: 0, step: "any", value: drillBytes / 2 ** 30 },
        "An assembly with more data is skipped."),
    ],
    verb: "Save",
    async submit({ every, size }) {
      await change("PUT", "offsite/drills", { everySeconds: Number(every) || undefined, upToBytes: Math.round(Number(size) * 2 ** 30) });
      tell(every ? "The drills are set." : "The regular drills are off.");
    },
  });
}

/** @param {OffsiteStatus} status */
function drawDrills({ drill, earlierDrill, drillSeconds, drillBytes = usualDrillBytes, drillsAsked = 0, drillsAnswered = 0 }) {
  return h("div", {},
    drillLines({ last: drill, verdict: earlierDrill, isRunning: drillsAsked > drillsAnswered }, "The cluster's backup: ")
      .map(line => h("div", {}, line)),
    aside(drillSeconds ? `Drills: ${drillInterval(drillSeconds).toLowerCase()}, up to ${bytes(drillBytes)}.` : "No drills run unasked."));
}

export const backUpCluster = () => report(change("POST", "offsite/backup"), "A backup of the cluster is ordered.");

/** @param {string[]} volumes */
const some = volumes => volumes.slice(0, shownVolumes).join(", ")
  + (volumes.length > shownVolumes ? ` and ${volumes.length - shownVolumes} more` : "");

/** @param {OffsiteStatus} status */
function bucketButtons(status) {
  const slim = { class: "slim" };
  const switchAutomatic = () => report(change(status.isAutomatic ? "DELETE" : "POST", "offsite/automatic"),
    status.isAutomatic ? "No further backups are added. The present ones go on." : "Each assembly gets backups at its next update.");
  const remove = () => confirmLoss("Remove", "the bucket", "The cluster makes no more backups there. Nothing in the bucket is deleted.",
    () => change("DELETE", "offsite"));
  return row(
    button("Back up now", backUpCluster, slim),
    button("Drill now", () => report(change("POST", "offsite/drill"), "A drill of the cluster's backup is ordered."), slim),
    button("Set drills…", () => askDrills(status), slim),
    button("Change the bucket…", () => askBucket(status), slim),
    button(`Switch automatic backups ${status.isAutomatic ? "off" : "on"}`, switchAutomatic, { ...slim, key: "automatic" }),
    button("Show the recovery key", () => report(change("POST", "recovery/key").then(answer => revealKey(answer.recoveryKey))), slim),
    button("Remove the bucket…", remove, slim));
}

/** @param {Offsite} offsite */
function drawOffsite({ status, unsavedVolumes, waitingVolumes, lacksAccounts }) {
  if (!status) {
    return empty("The cluster has no bucket, so its backups are lost with its machines. ",
      button("Set a bucket…", () => askBucket(), { class: "slim" }));
  }
  const { to, everySeconds, time, failure, node, asked, answered, missingFiles, isAutomatic } = status;
  return [
    h("div.sheet.padded.stack", {},
      h("div", {},
        h("code", {}, to),
        h("div", {}, state(failure ? "bad" : time ? "good" : "idle", time ? `Last backup ${ago(time)}` : "No backup yet"),
          asked > answered && " · one is ordered"),
        failure && h("div.small.failed", {}, `The last attempt failed on ${node ?? "a voter"}: ${plain(failure)}`),
        aside(`Every ${span(everySeconds * 1000)}. `,
          isAutomatic ? "Volumes get backups at each launch and update." : "Only volumes that ask for it get backups.")),
      drawDrills(status),
      bucketButtons(status)),
    unsavedVolumes.length > 0
      && warning(`A restore would not bring back ${some(unsavedVolumes)}. Set their backups in the assembly's tab Data.`),
    waitingVolumes.length > 0 && warning(`No backup has been made yet of ${some(waitingVolumes)}.`),
    missingFiles ? warning(`The backup lacks ${count(missingFiles, "bundle")} of files or images that no node has.`) : null,
    lacksAccounts && warning("People and keys are not in the store, so save the gateway's own database too."),
  ];
}

/** @param {Visit} visit @returns {Draw} */
export function offsiteSection({ signal }) {
  /** @type {Loaded<Offsite> | undefined} */
  const offsite = isAdmin() ? new Resource(signal, () => get("offsite"), 5) : undefined;
  return () => offsite && section("The cluster's bucket", loaded(offsite, "the bucket", drawOffsite), help("backups", "", "About it"));
}
