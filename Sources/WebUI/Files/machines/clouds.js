// The clouds, and the form that adds one. The gateway never sends a credential.

import { call, change, get, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { ask, tell } from "../parts/dialog.js";
import { bind, button, checkbox, choice, field, labelled, rowButton } from "../parts/forms.js";
import { aside, facts, link, loaded, table, warning } from "../parts/layout.js";
import { items, machinesTop, pairs, readPairs } from "./frame.js";

const openCluster = "An open cluster stores no credentials. The engine and the gateway take them from their own environment.";
const longestShown = 60;

/** @param {string} label @param {string} name @param {string} value @param {string} hint */
const lines = (label, name, value, hint) =>
  labelled(label, h("textarea", { name, value, rows: 3, autocomplete: "off", spellcheck: "false" }), hint);

/** @param {CloudSetting} setting @param {Values} earlier */
function settingField({ name, help, isSecret }, earlier) {
  const value = earlier[name] ?? "";
  // A field of one line would drop the line ends of a certificate.
  if (name.includes("certificate") || value.includes("\n")) return lines(name, `setting ${name}`, value, help);
  return field(name, `setting ${name}`, { value, ...isSecret && { type: "password", autocomplete: "new-password" } }, help);
}

/** @param {CloudKind} kind @param {Values} typed */
function definitionOf({ kind, settings }, typed) {
  /** @param {boolean} isSecret @param {string} further */
  const given = (isSecret, further = "") => {
    const named = settings.filter(each => each.isSecret === isSecret).map(({ name }) => [name, typed[`setting ${name}`]]);
    return { ...readPairs(items(further, "\n")), ...Object.fromEntries(named.filter(([, value]) => value)) };
  };
  return { kind, settings: given(false, typed.settings), credentials: given(true, typed.credentials) };
}

/** @param {CloudKinds} known @param {Cloud} [cloud] */
function askCloud({ kinds, storesCredentials }, cloud) {
  const chosen = { kind: cloud?.kind ?? kinds[0].kind };
  const kind = () => kinds.find(each => each.kind === chosen.kind) ?? kinds[0];
  const earlier = cloud?.settings ?? {};
  const further = () => Object.fromEntries(Object.entries(earlier).filter(([name]) => !kind().settings.some(each => each.name === name)));
  ask({
    title: cloud ? `Change ${cloud.name}` : "Add a cloud",
    body: () => [
      !storesCredentials && warning(openCluster),
      cloud ? storesCredentials && h("p", {}, "This replaces all its credentials, so give them again.")
        : [field("Name", "title", { required: true }), choice("Kind", "kind", kinds.map(each => each.kind), bind(chosen, "kind"))],
      h("div.stack", { key: chosen.kind },
        kind().settings.filter(each => storesCredentials || !each.isSecret).map(each => settingField(each, earlier)),
        chosen.kind === "command" && [
          lines("The program's own settings", "settings", pairs(further()).join("\n"), "NAME=VALUE, one on each line."),
          storesCredentials && lines("The program's credentials", "credentials", "", "NAME=VALUE. They are not shown again."),
        ]),
    ],
    verb: cloud ? "Check and save" : "Check and add",
    async submit(typed) {
      const added = await change("PUT", path`clouds/${cloud?.name ?? typed.title.trim()}`, definitionOf(kind(), typed));
      tell(`${added.cloud.name} accepts the credentials of ${added.facts.account}.`, added);
    },
  });
}

/** @param {string} name */
function showCheck(name) {
  const life = new AbortController();
  /** @type {Loaded<{facts: {account: string, zones: string[], defaultSize?: string}, warnings: string[]}>} */
  const check = new Resource(life.signal, () => call("POST", path`clouds/${name}/check`), 0);
  const body = () => loaded(check, "the cloud's answer", ({ facts: { account, zones, defaultSize }, warnings }) => [
    h("p", {}, "The cloud accepts the credentials."), warnings.map(warning),
    facts({ Account: account, Zones: zones.join(", "), "Default size": defaultSize }),
  ]);
  ask({ title: `Check ${name}`, body, life });
}

/** @param {string} name */
function askRemoval(name) {
  ask({
    title: `Remove the cloud ${name}?`,
    body: () => [
      h("p", {}, "Its credentials are deleted, and so are the firewall rules that this cluster has made there."),
      checkbox("Do not call the cloud, and leave the rules there", "force"),
    ],
    verb: "Remove",
    isDangerous: true,
    submit: ({ force }) => change("DELETE", path`clouds/${name}?force=${String(Boolean(force))}`),
  });
}

/** @param {Visit} visit @returns {Draw} */
export function cloudsView({ signal }) {
  /** @type {Loaded<List<CloudSummary>>} */
  const clouds = new Resource(signal, () => getList("clouds"), 10);
  /** @type {Loaded<CloudKinds>} */
  const kinds = new Resource(signal, () => get("cloud-kinds"), 0);
  const open = (/** @type {Cloud | undefined} */ cloud) => kinds.value && askCloud(kinds.value, cloud);
  const brief = (/** @type {string} */ text) => text.length > longestShown ? `${text.slice(0, longestShown)}…` : text;
  return () => [
    machinesTop("#/clouds", kinds.value && button("Add a cloud…", () => open(undefined), { class: "main" })),
    loaded(clouds, "the clouds", list => table(list.items, each => each.cloud.name, {
      "Cloud.roomy": ({ cloud }) => [h("b", {}, cloud.name), aside([cloud.kind, cloud.account].filter(Boolean).join(" · "))],
      "Settings.wide": ({ cloud }) => pairs(cloud.settings).map(text => aside(brief(text))),
      "Credentials.wide": each => each.hasCredentials ? "stored" : "the engine's own",
      Pools: each => each.pools.length ? each.pools.map(pool => h("div", {}, link(path`#/pools/${pool}`, pool))) : "–",
      ".actions": ({ cloud, cloud: { name } }) => [
        rowButton("Check", name, () => showCheck(name)), rowButton("Change…", name, () => open(cloud)),
        rowButton("Remove…", name, () => askRemoval(name)),
      ],
    }, "No clouds. With a cloud and a pool, the engine makes machines when they are needed.")),
  ];
}
