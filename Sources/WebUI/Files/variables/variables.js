// An assembly's variables and secrets: where each value comes from, and which components get it.

import { get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { watched } from "../base/live.js";
import { mayChange } from "../assembly/actions.js";
import { onNewGateway } from "../deployments/calls.js";
import { button, rowButton } from "../parts/forms.js";
import { aside, help, loaded, row, table } from "../parts/layout.js";
import { askImport, askRemoval, askSecret, askSecretValue, askValue, askVariable } from "./dialogs.js";

/** @type {Values} */
const origins = {
  setting: "a setting", input: "an input", shell: "the shell of a deploy", "env-file": ".env", kept: "an earlier deployment",
  generated: "a generated value", file: "the file",
};

/** @param {Variable} variable */
function originOf({ origin, path, file, overrides }) {
  /** @type {Values} */
  const files = path ? { kept: `an earlier ${path}`, "env-file": path } : {};
  const place = file ? `a setting for ${file}` : files[origin] ?? origins[origin] ?? origin;
  return `from ${place}${overrides ? `; overrides ${origins[overrides] ?? overrides}` : ""}`;
}

/** @param {Variable} variable */
function subjectOf({ name, component, components }) {
  const users = component ?? components.join(", ");
  return users ? `${name} of ${users}` : name;
}

/** @param {Assembly} assembly @param {Variable[]} all */
function variableTable(assembly, all) {
  return table(all, each => `${subjectOf(each)} ${each.origin}`, {
    "Name.variable": each => [h("code", {}, each.name), aside(each.components.length ? `for ${each.components.join(", ")}` : "not used")],
    Value: each => [
      each.value === undefined ? h("span.quiet", {}, each.storedSecret ? `the secret ${each.storedSecret}` : "(secret)")
        : h("code.brief", { title: each.value }, each.value),
      aside(originOf(each)),
    ],
    ".actions": mayChange(assembly) && (each => [
      rowButton("Change…", subjectOf(each),
        () => each.storedSecret ? askSecretValue(assembly, each.storedSecret, all) : askValue(assembly, each)),
      ["setting", "kept"].includes(each.origin) && rowButton("Remove…", subjectOf(each), () => askRemoval(assembly, each)),
    ]),
  }, "No variables.");
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function variablesTab({ signal, name }) {
  /** @type {Loaded<{variables: Variable[]}>} */
  const list = watched(signal, name, () => onNewGateway(() => get(path`settings/${name}`)));
  return assembly => [
    loaded(list, "the variables", ({ variables }) => [
      h("div.head", {},
        aside("A value that you set here stays, whichever file is deployed next. ", help("settings", "", "About settings")),
        mayChange(assembly) && row(
          button("Add a variable…", () => askVariable(assembly)), button("Add a secret…", () => askSecret(assembly, variables)),
          button("Import .env…", () => askImport(assembly)))),
      variableTable(assembly, variables),
    ]),
  ];
}
