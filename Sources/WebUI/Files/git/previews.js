// An assembly's previews, with their settings, variables and password.

import { assemblyLink } from "../base/address.js";
import { Problem, call, change, get, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { count, figure, plain, span, when } from "../base/words.js";
import { previewTitle, previewTones, pullLink } from "../applications/release.js";
import { mayChange } from "../assembly/actions.js";
import { deploymentLink } from "../deployments/calls.js";
import { ask, confirmLoss, report, tell } from "../parts/dialog.js";
import { button, checkbox, field, labelled, rowButton } from "../parts/forms.js";
import { aside, help, link, loaded, row, section, state, table, webLink } from "../parts/layout.js";
import { clausesOf } from "../parts/sentences.js";
import { envFileField, envFileOf, envPathField } from "../variables/env-file.js";
import { onGitGateway } from "./calls.js";
import { copyField } from "./dialogs.js";
import { commitWords } from "./words.js";

const daySeconds = 86400;

/** @param {string} name @param {object} fields @param {string} outcome */
const changePreviews = async (name, fields, outcome) => tell(outcome, await change("PATCH", path`assemblies/${name}/previews`, fields));

/** @param {PreviewRules} rules */
function rulesInWords({ pullRequests, isPublic, hasData, hasInternet, limit, lifetimeSeconds: seconds, file }) {
  const lifetime = seconds % daySeconds ? span(seconds * 1000) : count(seconds / daySeconds, "day");
  return [
    pullRequests ? "Each open pull request gets a preview." : "Pull requests get no previews.",
    `A preview ${isPublic ? "is public" : "asks for a password"}, begins ${hasData ? "with production's backup" : "empty"},`,
    `and has ${hasInternet ? "the" : "no"} internet. At most ${limit} run, each until ${lifetime} after its last deployment.`,
    file ? `Their file is ${file}.` : "",
  ].join(" ");
}

/** @param {string} name @param {PreviewRules} rules */
function askRules(name, rules) {
  const days = figure(rules.lifetimeSeconds / daySeconds);
  const current = { bots: false, file: "", registryLogins: true, ...rules };
  ask({
    title: `The previews of ${name}`,
    body: () => [
      checkbox("Preview each pull request", "pullRequests", { checked: rules.pullRequests }),
      checkbox("Ask for no password", "isPublic", { checked: rules.isPublic }),
      checkbox("Begin with production's newest backup", "hasData", { checked: rules.hasData }),
      checkbox("Allow the internet", "hasInternet", { checked: rules.hasInternet }),
      aside("Everybody who can push a branch runs code in a preview, and can read its data.",
        " A change of the last three removes the previews that run."),
      checkbox("Preview the pull requests of bots too", "bots", { checked: rules.bots }),
      checkbox("Use the registry logins beyond production's images", "registryLogins", { checked: current.registryLogins }),
      field("Previews at once", "limit", { type: "number", min: 1, max: 10, required: true, value: String(rules.limit) }),
      field("Days to keep one", "days", { type: "number", min: 0, max: 90, step: "any", required: true, value: days }),
      field("Project file", "file", { placeholder: "that of production", value: rules.file ?? "" }),
    ],
    verb: "Save",
    submit(values) {
      const wanted = {
        pullRequests: "pullRequests" in values, isPublic: "isPublic" in values, hasData: "hasData" in values,
        hasInternet: "hasInternet" in values, limit: Number(values.limit), file: values.file.trim(),
        bots: "bots" in values, registryLogins: "registryLogins" in values,
        lifetimeSeconds: values.days === days ? rules.lifetimeSeconds : Math.round(Number(values.days) * daySeconds),
      };
      // Only edits are sent, so that an old dialog does not allow again what somebody has withdrawn meanwhile.
      const edits = Object.entries(wanted).filter(([key, value]) => value !== Reflect.get(current, key));
      return changePreviews(name, Object.fromEntries(edits), "The settings of the previews are saved.");
    },
  });
}

/** @param {string} name */
async function showPassword(name) {
  /** @type {{user: string, password: string}} */
  const { user, password } = await call("POST", path`assemblies/${name}/preview-password`);
  const renew = () => confirmLoss("Renew", "the password", "The previews that run are removed, with their data.",
    () => changePreviews(name, { renewsPassword: true }, "The password is renewed."));
  ask({
    title: `The password of the previews of ${name}`,
    body: () => [copyField("User", user), copyField("Password", password), row(button("Renew…", renew, { class: "slim" }))],
  });
}

/** @param {string} name */
function askVariable(name) {
  ask({
    title: "Set a variable for previews",
    body: () => [
      field("Name", "variable", { required: true, placeholder: "API_URL" }),
      labelled("Value", h("textarea", { name: "value", rows: 3, autocomplete: "off", spellcheck: "false" }),
        "Everybody who can push a branch can read it, so use no value of production."),
      field("Component", "component", { placeholder: "wherever the file uses it" }),
      checkbox("It is a secret", "secret"),
    ],
    verb: "Set",
    submit({ variable, value, component, secret }) {
      const set = [{ name: variable.trim(), component: component.trim() || undefined, value, isSecret: secret ? true : undefined }];
      return changePreviews(name, { variables: { set } }, "The variable is set.");
    },
  });
}

/** @param {string} name */
function askImport(name) {
  const draft = { envText: "", envPath: "" };
  ask({
    title: "Import variables for previews",
    body: () => [envFileField(draft, () => {}, "Use no value of production."), envPathField(draft, () => {})],
    verb: "Import",
    async submit() {
      const lines = await envFileOf(draft);
      if (!lines) throw new Problem({ detail: "Paste or choose a .env file first." });
      const envFile = { ...lines, file: draft.envPath.trim() || undefined };
      return changePreviews(name, { variables: { envFile } }, "The variables are set.");
    },
  });
}

/** @param {Assembly} assembly @param {PreviewOverview["variables"]} variables */
function variableTable(assembly, variables) {
  const titleOf = (/** @type {PreviewVariable} */ { name, component, file }) =>
    component ?? file ? `${name} of ${component ?? file}` : name;
  return table(variables, titleOf, {
    Name: each => [h("code", {}, each.name), (each.component ?? each.file) && aside(`for ${each.component ?? each.file}`)],
    Value: each => each.value === undefined ? h("span.quiet", {}, "(hidden)") : h("code.brief", { title: each.value }, each.value),
    ".actions": mayChange(assembly) && (each => rowButton("Remove…", titleOf(each), () =>
      confirmLoss("Remove", titleOf(each), "Previews lose it at their next deployment.",
        () => changePreviews(assembly.name, { variables: { unset: [{ name: each.name, component: each.component, file: each.file }] } },
          "The variable is removed.")))),
  }, "No variables. A preview gets none of production's settings or secrets.");
}

/** @param {Assembly} assembly @param {Preview[]} previews */
function previewTable(assembly, previews) {
  const { name, organisation } = assembly;
  const isOpen = (/** @type {Preview} */ preview) => !["removing", "removed"].includes(preview.state);
  return table(previews, each => each.copy, {
    "Preview.roomy": each => [
      rowOf(each.copy) ? link(assemblyLink(each.copy), previewTitle(each)) : previewTitle(each), aside(pullLink(each.link)),
      each.commit && aside(commitWords(each.commit)),
      isOpen(each) && each.addresses.map(address => h("div", {}, webLink(address))),
    ],
    "State.roomy": ({ state: word, copy, deployment: number, reason, ending }) => [
      state(previewTones[word] ?? "idle", word),
      reason && ending !== "cancelled" && h("div.quiet.small.brief", {}, clausesOf(plain(reason, copy)).words),
      number && word !== "removed" && aside(link(deploymentLink({ organisation, assembly: copy, number }), `Deployment ${number}`)),
    ],
    "Expires.wide": each => isOpen(each) && when(each.expiresAt),
    ".actions": mayChange(assembly) && (each => isOpen(each) && rowButton("Remove…", `preview ${each.key}`, () =>
      confirmLoss("Remove", `preview ${each.key}`, "Its data is deleted. The next push to its pull request makes it again.",
        () => change("DELETE", path`assemblies/${name}/previews/${each.key}`)))),
  }, "No previews.");
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function previewSections({ signal, name }) {
  /** @type {Loaded<PreviewOverview>} */
  const overview = new Resource(signal, () => onGitGateway(() => get(path`assemblies/${name}/previews`)), 5);
  return assembly => loaded(overview, "the previews", ({ rules, variables, values, previews, waiting }) => [
    section("Previews", [
      aside(rulesInWords(rules), " ", help("previews", "", "About previews")), previewTable(assembly, previews),
      waiting && aside(`These pull requests wait for a free place: ${waiting.map(each => `#${each.number}`).join(", ")}.`),
    ],
      mayChange(assembly) && row(
        button("Set up previews…", () => askRules(name, rules), { class: "slim" }),
        !rules.isPublic && button("Show the password", () => report(showPassword(name)), { class: "slim" }))),
    section("Variables of previews", variableTable(assembly, values ?? variables),
      mayChange(assembly) && row(
        button("Set a variable…", () => askVariable(name), { class: "slim" }),
        button("Import for previews…", () => askImport(name), { class: "slim" }))),
  ]);
}
