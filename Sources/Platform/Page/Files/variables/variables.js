// The variables and secrets of an assembly's components. A change shows its plan first, and writes a revision.

import { Problem, call, change, get, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { mayChange, order, versionOf } from "../assembly/actions.js";
import { ask, tell } from "../parts/dialog.js";
import { bind, button, checkbox, choice, field, labelled, rowButton } from "../parts/forms.js";
import { aside, help, row, section, table } from "../parts/layout.js";
import { drawPlan } from "../parts/plan.js";
import { bindSecret, removeVariable, setVariable } from "./edits.js";

/** @typedef {{variable: string, value?: string, secret?: string, source?: string}} Variable */

/** @param {Record<string, unknown>} props @param {Content} hint */
const valueField = (props, hint) =>
  labelled("Value", h("textarea", { name: "value", rows: 3, autocomplete: "off", spellcheck: "false", ...props }), hint);

/**
 * Asks for an edit of the kept file. The first press shows the plan, and the second carries it out.
 * @param {Assembly} assembly @param {string} title @param {(edited: () => void) => Content} body
 * @param {(text: string) => Promise<import("./edits.js").Edit>} edit @param {() => unknown} [before] Runs before the update.
 */
function askEdit({ name, launch }, title, body, edit, before) {
  /** @type {{plan: Plan, update: object, revision: number} | undefined} */
  let planned;
  let edits = 0;
  const edited = () => {
    planned = undefined;
    edits++;
  };
  const foresee = async () => {
    const seen = edits;
    /** @type {CurrentFile} */
    const { text, fileName, reason, revision } = await get(path`assemblies/${name}/file`);
    if (text === undefined) throw new Problem({ detail: reason });
    const update = { ...await edit(text), fileName, name, edited: true };
    /** @type {Plan} */
    const plan = await call("POST", "plan", update).catch(error => {
      // The dialog shows no file, so a line number would not help.
      throw Object.assign(Problem.from(error), { errors: [] });
    });
    if (!plan.changed) throw new Problem({ detail: "This changes nothing." });
    if (seen === edits) planned = { plan, update, revision };
  };
  ask({
    title,
    body: () => [body(edited), h("div", { "aria-live": "polite" }, planned && drawPlan(planned.plan))],
    verb: () => planned ? "Apply" : "Show plan",
    async submit() {
      if (!planned) return foresee().then(() => "stay");
      const { update, revision } = planned;
      planned = undefined;
      await before?.();
      const answer = await change("PUT", path`assemblies/${name}`, update, versionOf({ launch, revision }));
      return tell(`${name} is updating to revision ${answer.revision}.`);
    },
  });
}

/** @param {Assembly} assembly @param {Values} draft @param {boolean} isSecret */
function subjectFields({ counts }, draft, isSecret) {
  const components = [...Object.keys(counts), ...isSecret ? [] : [["", "All components"]]];
  return (/** @type {() => void} */ edited) => [
    Object.keys(counts).length > 1 && choice("Component", "component", components, bind(draft, "component", edited)),
    field("Name", "variable", { required: true, placeholder: isSecret ? "API_TOKEN" : "LOG_LEVEL", ...bind(draft, "variable", edited) }),
  ];
}

/** @param {Assembly} assembly @param {string} component @param {Variable} [known] */
function askVariable(assembly, component, known) {
  const isHidden = known?.value?.includes("(secret)");
  const draft = { component, variable: known?.variable ?? "", value: isHidden ? "" : known?.value ?? "" };
  const subject = subjectFields(assembly, draft, false);
  const hint = isHidden ? "The present value has a secret in it. A new one stays hidden only if the file takes all of it from an input."
    : "Viewers can read it. Add a password as a secret.";
  askEdit(assembly, known ? `Change ${known.variable} of ${component}` : "Add a variable",
    edited => [!known && subject(edited), valueField({ required: isHidden, ...bind(draft, "value", edited) }, hint)],
    async text => setVariable(text, { ...draft, variable: draft.variable.trim() }, draft.value, assembly.specification.inputs));
}

/** @param {Assembly} assembly @param {string} component */
function askSecret(assembly, component) {
  const draft = { component, variable: "", value: "" };
  const subject = subjectFields(assembly, draft, true);
  let secret = "";
  const edit = async (/** @type {string} */ text) => {
    /** @type {List<Secret>} */
    const { items } = await getList("secrets", { assembly: assembly.name });
    // Another component, or an earlier revision, may need a stored secret of the same name.
    const stem = draft.variable.toLowerCase().replace(/[^a-z0-9]+/g, "-").replace(/^-|-$/g, "").slice(0, 58) || "secret";
    secret = stem;
    for (let number = 2; items.some(each => each.name === secret); number++) secret = `${stem}-${number}`;
    return bindSecret(text, { ...draft, variable: draft.variable.trim() }, secret);
  };
  askEdit(assembly, "Add a secret",
    edited => [subject(edited), valueField({ required: true, ...bind(draft, "value") }, "It is not put into the file, nor shown again.")],
    edit, () => change("PUT", path`secrets/${assembly.name}/${secret}`, { value: draft.value }));
}

/** @param {Assembly} assembly @param {string} secret */
function askSecretValue(assembly, secret) {
  const users = assembly.specification.components
    .filter(each => !each.isJob && assembly.counts[each.name] && variablesOf(assembly, each).some(row => row.secret === secret))
    .map(each => each.name);
  ask({
    title: `A new value for ${secret}`,
    body: () => [
      valueField({ required: true }, "It is not shown again. An instance gets it at its next start."),
      users.length > 0 && assembly.wanted?.state !== "stopped" && checkbox(`Restart ${users.join(", ")} now`, "restart", { checked: true }),
    ],
    verb: "Set",
    async submit({ value, restart }) {
      await change("PUT", path`secrets/${assembly.name}/${secret}`, { value });
      if (!restart) return tell("The secret is set.");
      return order(assembly, "restart", { components: users }).then(
        answer => tell(`The secret is set. Restarting ${users.join(", ")}.`, answer),
        error => tell("The secret is set, but nothing restarts.", { warnings: [Problem.from(error).message] }));
    },
  });
}

/** @param {Assembly} assembly @param {Component} component @returns {Variable[]} */
function variablesOf({ name }, { environment, secrets = [] }) {
  const prefix = `/app/${name}/secrets/`;
  return [
    ...Object.entries(environment).map(([variable, value]) => ({ variable, value })),
    ...secrets.map(({ variable, source, location }) => source === "key" && location.startsWith(prefix)
      ? { variable, secret: location.slice(prefix.length) } : { variable, source: `the ${source} ${location}` }),
  ].sort((a, b) => a.variable.localeCompare(b.variable));
}

/** @param {Assembly} assembly @param {Component} own */
function variableTable(assembly, own) {
  const component = own.name;
  const remove = (/** @type {Variable} */ { variable, secret }) => askEdit(assembly, `Remove ${variable} from ${component}?`,
    () => secret && h("p", {}, `The stored secret ${secret} stays, because a rollback needs it. You can delete it under Data.`),
    async text => removeVariable(text, { component, variable }));
  return table(variablesOf(assembly, own), each => each.variable, {
    "Name.lead": each => h("code", {}, each.variable),
    Value: ({ value, secret, source }) =>
      value === undefined ? aside(secret ? `the secret ${secret}` : source) : h("code.brief", { title: value }, value),
    ".actions": mayChange(assembly) && (each => [
      !each.source && rowButton("Change…", `${each.variable} of ${component}`,
        () => each.secret ? askSecretValue(assembly, each.secret) : askVariable(assembly, component, each)),
      rowButton("Remove…", `${each.variable} of ${component}`, () => remove(each)),
    ]),
  }, "No variables of its own.");
}

/** @returns {(assembly: Assembly) => Content} */
export function variablesTab() {
  return assembly => {
    const { components } = assembly.specification;
    const isTemplate = components.some(each => each.runsLifecycle);
    const first = components[0].name;
    return [
      h("div.head", {},
        aside(isTemplate ? "A TOSCA template sets its variables by inputs. Update changes them. "
          : "A change edits the assembly's file and replaces the runs. ", help("secrets", "", "About secrets")),
        mayChange(assembly) && !isTemplate && row(
          button("Add a variable…", () => askVariable(assembly, first)), button("Add a secret…", () => askSecret(assembly, first)))),
      components.map(each => section(each.name, variableTable(assembly, each))),
    ];
  };
}
