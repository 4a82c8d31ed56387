// The field for a .env file, whose lines become settings.

import { h, redraw } from "../base/draw.js";
import { report } from "../parts/dialog.js";
import { bind, button, field, labelled } from "../parts/forms.js";
import { row } from "../parts/layout.js";
import { base64Of } from "../upload/file.js";

/** @param {Values} draft */
export const hasEnvFile = draft => Boolean(draft.envBase64 || draft.envText?.trim());

/**
 * A chosen file travels as bytes, because the gateway reads all encodings.
 * @param {Values} draft
 */
export async function envFileOf(draft) {
  return hasEnvFile(draft) ? { content: draft.envBase64 || await base64Of(new Blob([draft.envText]), "The pasted .env") } : undefined;
}

/** @param {Values} draft @param {() => void} edited @param {Content} hint */
export function envFileField(draft, edited, hint, label = ".env") {
  const keep = (/** @type {string} */ envName, /** @type {string} */ envBase64) => {
    Object.assign(draft, { envName, envBase64, envText: "" });
    edited();
    redraw();
  };
  const onchange = (/** @type {{target: HTMLInputElement}} */ { target }) => {
    const file = target.files?.[0];
    if (file) report(base64Of(file, file.name).then(content => keep(file.name, content)));
    target.value = "";
  };
  if (draft.envBase64) return row(h("b", {}, draft.envName), button("Remove the .env file", () => keep("", ""), { class: "slim" }));
  const props = { name: "env", rows: 4, wrap: "off", autocomplete: "off", spellcheck: "false", placeholder: "NAME=value" };
  return [
    labelled(label, h("textarea.env-lines", { ...props, ...bind(draft, "envText", edited) }), hint),
    row(h("label.button.slim", {}, `Choose a ${label} file…`, h("input.unseen", { type: "file", onchange }))),
  ];
}

/** @param {Values} draft @param {() => void} edited */
export const envPathField = (draft, edited) =>
  field("Stands for", "envPath", { placeholder: ".env", ...bind(draft, "envPath", edited) },
    "An env_file, as the compose file names it. Only its services then get these values.");
