// A person's choice of backups for a component. It is a setting, so it outlasts the next file.

import { Problem, change, get, newToken, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { deploymentLink, onNewGateway } from "../deployments/calls.js";
import { ask } from "../parts/dialog.js";
import { bind, checkbox, choice, field } from "../parts/forms.js";
import { aside, help, loaded } from "../parts/layout.js";

const periods = Object.entries({ last: "Newest", hourly: "Hours", daily: "Days", weekly: "Weeks", monthly: "Months", yearly: "Years" });
const modes = [["on", "Back up"], ["off", "No backups"], ["file", "As the file says"]];

/** @param {string[]} volumes @param {BackupSetting} [setting] */
function drawSchedule(volumes, setting) {
  return [
    field("Schedule", "schedule", { value: setting?.schedule, placeholder: "the file's, or each night" },
      "A cron expression, such as 0 3 * * * for each day at 3:00."),
    h("fieldset", {}, h("legend", {}, "Backups to keep; all empty for the file's or the usual ones"),
      h("div.fields", {}, periods.map(([period, label]) =>
        field(label, `keep:${period}`, { type: "number", min: 1, value: setting?.keep?.[period] })))),
    volumes.length > 1 && h("fieldset.row", {}, h("legend", {}, "Volumes"),
      volumes.map(name => checkbox(name, `volume:${name}`, { checked: setting?.volumes?.includes(name) ?? true }))),
    aside("They go where the file says, or else to the cluster's bucket. ", help("volumes", "", "About backups")),
  ];
}

/** @param {string} component @param {string[]} volumes @param {Values} values */
function changesOf(component, volumes, values) {
  if (values.mode === "file") return { unsetBackups: [component] };
  if (values.mode === "off") return { backups: [{ component, isEnabled: false }] };
  const kept = periods.flatMap(([period]) => values[`keep:${period}`] ? [[period, Number(values[`keep:${period}`])]] : []);
  const chosen = volumes.filter(name => volumes.length === 1 || values[`volume:${name}`]);
  if (!chosen.length) throw new Problem({ detail: "Choose at least one volume, or No backups." });
  return {
    backups: [{
      component, isEnabled: true, schedule: values.schedule.trim() || undefined, keep: kept.length ? Object.fromEntries(kept) : undefined,
      volumes: chosen.length < volumes.length ? chosen : undefined,
    }],
  };
}

/** @param {Assembly} assembly */
export function askBackups({ name, specification }) {
  const life = new AbortController();
  const components = specification.components.filter(each => each.volumes?.length);
  /** @type {Loaded<{backups: BackupSetting[]}>} */
  const settings = new Resource(life.signal, () => onNewGateway(() => get(path`settings/${name}`)), 0);
  const chosen = { component: components[0].name, mode: "" };
  const setting = () => settings.value?.backups.find(each => each.component === chosen.component);
  const mode = () => chosen.mode || (setting()?.isEnabled === false ? "off" : "on");
  const volumes = () => components.find(each => each.name === chosen.component)?.volumes?.map(each => each.name) ?? [];
  ask({
    title: `Backups of ${name}`,
    life,
    body: () => loaded(settings, "the settings", () => [
      choice("Component", "component", components.map(each => each.name), bind(chosen, "component", () => chosen.mode = "")),
      choice("Backups", "mode", modes.filter(([key]) => key !== "file" || setting()), { ...bind(chosen, "mode"), value: mode() }),
      mode() === "on" && h("div.stack", { key: chosen.component }, drawSchedule(volumes(), setting())),
      aside("This deploys a new revision. Later files and uploads keep your choice."),
    ]),
    verb: "Save",
    async submit(values) {
      if (!settings.value) return "stay";
      const order = { changes: changesOf(chosen.component, volumes(), values), token: newToken() };
      /** @type {{deployment?: Deployment}} */
      const { deployment } = await onNewGateway(() => change("POST", path`settings/${name}`, order));
      if (deployment) location.hash = deploymentLink(deployment);
      return undefined;
    },
  });
}
