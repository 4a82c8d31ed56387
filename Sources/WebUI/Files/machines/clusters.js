// The clusters that this platform creates.

import { call, change, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { ago } from "../base/words.js";
import { ask } from "../parts/dialog.js";
import { button, checkbox, choice, field, labelled, rowButton } from "../parts/forms.js";
import { aside, loaded, state, table } from "../parts/layout.js";
import { dnsRecords } from "../views/domain.js";
import { consoleOutput, items, machinesTop, refreshSeconds } from "./frame.js";

/**
 * @typedef {{output: string[]}} BuildProblem
 * @typedef {{name: string, cloud: string, state: string, doing: string, machines: number, url?: string, created: string, by?: string,
 *   message?: string, failure?: BuildProblem, blocker?: BuildProblem, addresses?: string[], page?: string, dns?: string[]}} CreatedCluster
 */

/** @param {string[]} clouds */
function askCluster(clouds) {
  ask({
    title: "Create a cluster",
    body: () => [
      field("Name", "title", { required: true }),
      choice("Cloud", "cloud", clouds),
      h("p", {}, "Unless the cloud gives it a role, the cluster keeps a copy of this cloud's credentials, and its admins can use them."),
      field("Machines", "machines", { type: "number", value: "3", min: 1, max: 9, required: true }, "They hold the store and run engines."),
      field("Most workers", "maximum", { type: "number", value: "10", min: 0, required: true }, "For launches that do not fit."),
      field("Size", "size", { placeholder: "the driver's choice" }),
      field("Disk in GiB", "disk", { type: "number", min: 1, placeholder: "30" }),
      field("Image", "image", { placeholder: "the newest Debian 13" }),
      field("Zones", "zones", { placeholder: "all" }, "With commas between."),
      field("Domain", "domain", { placeholder: "none" }, "Its page and its applications get names below it."),
      checkbox("Get certificates from Let's Encrypt; I agree to its terms", "agree"),
    ],
    verb: "Create",
    submit: ({ title, cloud, machines, maximum, size, disk, image, zones, domain, agree }) => change("POST", "clusters", {
      name: title.trim(), cloud, machines: Number(machines), maximum: Number(maximum), size: size.trim() || undefined,
      image: image.trim() || undefined, zones: zones.trim() ? items(zones) : undefined,
      diskBytes: disk ? Number(disk) * 2 ** 30 : undefined, domain: domain.trim() || undefined, agree: agree ? true : undefined,
    }),
  });
}

/** @param {string} name */
function showEntry(name) {
  const life = new AbortController();
  /** @type {Loaded<{link?: string, authority?: string}>} */
  const entry = new Resource(life.signal, () => call("POST", path`clusters/${name}/entry`), 0);
  const body = () => loaded(entry, "the login", ({ link, authority }) => [
    labelled("Its authority", h("textarea", { value: authority, rows: 4, readonly: true }), "Let your browser trust it."),
    field("The first login link", "link", { value: link, readonly: true },
      `It works once, within a day. megam clusters login ${name} --platform prints another.`),
  ]);
  ask({ title: `Log in to ${name}`, body, life });
}

/** @param {string} name */
function askDestruction(name) {
  const life = new AbortController();
  /** @type {Loaded<List<{id: string, name: string}>>} */
  const machines = new Resource(life.signal, () => getList(path`clusters/${name}/machines`), 0);
  ask({
    title: `Destroy the cluster ${name}?`,
    body: () => [
      h("p", {}, "This deletes its firewall rules, and its machines with all their data."),
      loaded(machines, "the machines", list => table(list.items, each => each.id, {
        Machine: each => each.name, Id: each => each.id,
      }, "It has no machines.")),
      checkbox("Delete only its record and keys, and leave the machines alone", "forget"),
    ],
    verb: "Destroy",
    isDangerous: true,
    life,
    submit: ({ forget }) => change("DELETE", path`clusters/${name}?forget=${String(Boolean(forget))}`),
  });
}

/** @param {CreatedCluster} cluster */
function condition({ state: name, doing, message, failure, blocker }) {
  return [
    state(message ? "bad" : name === "ready" ? "good" : "busy", name), name !== "ready" && aside(doing),
    message && aside(message), consoleOutput((blocker ?? failure)?.output),
  ];
}

/** @param {Visit} visit @returns {Draw} */
export function clustersView({ signal }) {
  /** @type {Loaded<List<CreatedCluster>>} */
  const clusters = new Resource(signal, () => getList("clusters"), refreshSeconds);
  /** @type {Loaded<List<CloudSummary>>} */
  const clouds = new Resource(signal, () => getList("clouds"));
  const names = () => (clouds.value?.items ?? []).map(each => each.cloud.name);
  return () => [
    machinesTop("#/clusters", names().length > 0 && button("Create a cluster…", () => askCluster(names()), { class: "main" })),
    loaded(clusters, "the clusters", list => table(list.items, each => each.name, {
      Cluster: each => [h("b", {}, each.name), aside(each.cloud), (each.page ?? each.url) && aside(each.page ?? each.url),
        each.addresses?.map(address => aside(address)), dnsRecords(each.dns)],
      State: condition,
      "Created.wide": each => [ago(each.created), each.by && aside(each.by)],
      ".actions": each => [
        each.state === "ready" && rowButton("Log in…", each.name, () => showEntry(each.name)),
        rowButton("Destroy…", each.name, () => askDestruction(each.name)),
      ],
    }, "No clusters. A secure platform with a cloud can create whole clusters, which then run on their own.")),
  ];
}
