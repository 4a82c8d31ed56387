// The questions of the tab Variables. A change of settings shows its plan first, and then becomes a deployment.

import { Problem, call, change, getList, newToken, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { order } from "../assembly/actions.js";
import { onNewGateway } from "../deployments/calls.js";
import { ask, tell } from "../parts/dialog.js";
import { bind, checkbox, choice, field, labelled } from "../parts/forms.js";
import { drawPlan, drawQueuedPlan } from "../parts/plan.js";
import { envFileField, envFileOf, envPathField } from "./env-file.js";

/** @param {Record<string, unknown>} props @param {Content} hint */
const valueField = (props, hint) =>
  labelled("Value", h("textarea", { name: "value", rows: 3, autocomplete: "off", spellcheck: "false", ...props }), hint);

/**
 * The first press shows the plan, and the second carries it out.
 * @param {Assembly} assembly @param {string} title @param {(edited: () => void) => Content} body
 * @param {() => Promise<object>} changesOf @param {() => unknown} [before] Runs before the settings are sent.
 */
function askChange({ name, organisation }, title, body, changesOf, before) {
  /** @type {DeploymentPlan & {changes: object, token: string} | undefined} */
  let planned;
  let edits = 0;
  const edited = () => {
    planned = undefined;
    edits++;
  };
  const foresee = async () => {
    const seen = edits;
    const changes = await changesOf();
    /** @type {DeploymentPlan} */
    const answer = await onNewGateway(() => call("POST", "deployments/plan", { name, organisation, settings: changes }));
    if (!answer.waitsFor) {
      if (!answer.plan) throw new Problem({ detail: `${name} was destroyed meanwhile.` });
      if (!answer.plan.changed) throw new Problem({ detail: "This changes nothing." });
    }
    if (seen === edits) planned = { ...answer, changes, token: newToken() };
  };
  const submit = async () => {
    if (!planned) return foresee().then(() => "stay");
    const { changes, token } = planned;
    planned = undefined;
    await before?.();
    /** @type {{deployment?: Deployment}} */
    const { deployment } = await onNewGateway(() => change("POST", path`settings/${name}`, { changes, organisation, token }));
    return tell(deployment ? `Deployment ${deployment.number} of ${name} is queued.` : `The change waits for the next launch of ${name}.`);
  };
  ask({
    title,
    body: () => [
      body(edited),
      h("div", { "aria-live": "polite" },
        planned?.waitsFor ? drawQueuedPlan(planned) : planned?.plan && drawPlan(planned.plan, planned.notes)),
    ],
    verb: () => planned ? "Apply" : "Show plan",
    // The dialog shows no file, so the number of a line would hide the message.
    submit: () => submit().catch(error => Promise.reject(Object.assign(Problem.from(error), { errors: [] }))),
  });
}

/** @param {Assembly} assembly @param {Values} draft @param {() => void} edited @param {boolean} offersAll */
function componentChoice({ counts }, draft, edited, offersAll) {
  const components = [...offersAll ? [["", "Wherever the file uses it"]] : [], ...Object.keys(counts)];
  return Object.keys(counts).length > 1 && choice("Component", "component", components, bind(draft, "component", edited));
}

/** @param {Values} draft @param {() => void} edited @param {string} placeholder */
const nameField = (draft, edited, placeholder) =>
  field("Name", "variable", { required: true, placeholder, ...bind(draft, "variable", edited) });

/** @param {Assembly} assembly */
export function askVariable(assembly) {
  const draft = { component: "", variable: "", value: "" };
  askChange(assembly, "Add a variable",
    edited => [
      componentChoice(assembly, draft, edited, true), nameField(draft, edited, "LOG_LEVEL"),
      valueField(bind(draft, "value", edited), "Viewers can read it. Add a password as a secret."),
    ],
    async () => ({ set: [{ name: draft.variable.trim(), component: draft.component || undefined, value: draft.value }] }));
}

/** @param {Assembly} assembly @param {string} name */
const isInput = ({ specification }, name) => Object.keys(specification.inputs).includes(name);

/** @param {Assembly} assembly @param {Variable} known */
export function askValue(assembly, known) {
  const { name, origin, components, file } = known;
  const isHidden = known.value === undefined || known.value.includes("(secret)");
  const draft = { value: isHidden ? "" : known.value ?? "" };
  // Only a setting without a component fills ${NAME}. Any other variable changes only for the components of this row.
  const showsInput = isInput(assembly, name) && (isHidden || known.value === assembly.specification.inputs[name]);
  const targets = origin === "setting" || showsInput || !components.length ? [known.component] : components;
  const hint = isHidden ? "The new value is a secret, and is not shown again." : "It overrides the file, also after a deploy.";
  askChange(assembly, `Change ${name}`, edited => valueField({ required: isHidden, ...bind(draft, "value", edited) }, hint),
    async () => ({ set: targets.map(component => ({ name, component, file, value: draft.value, isSecret: isHidden || undefined })) }));
}

/** @param {Assembly} assembly @param {Variable[]} all */
export function askSecret(assembly, all) {
  const draft = { component: assembly.specification.components[0].name, variable: "", value: "" };
  let stored = "";
  const changes = async () => {
    const name = draft.variable.trim();
    const { component, value } = draft;
    stored = "";
    // A stored secret reaches only a component's variable. A name that the file uses, also as ${NAME}, needs a value.
    const used = all.filter(each => each.name === name && each.origin !== "setting" && !each.storedSecret);
    if (isInput(assembly, name)) return { set: [{ name, value, isSecret: true }] };
    if (used.length) return { set: [{ name, component, value, isSecret: true }] };
    /** @type {List<Secret>} */
    const { items } = await getList("secrets", { assembly: assembly.name });
    // Another component, or an earlier revision, may need a stored secret of the same name.
    const stem = name.toLowerCase().replace(/[^a-z0-9]+/g, "-").replace(/^-|-$/g, "").slice(0, 58) || "secret";
    stored = stem;
    for (let number = 2; items.some(each => each.name === stored); number++) stored = `${stem}-${number}`;
    return { set: [{ name, component, storedSecret: stored }] };
  };
  askChange(assembly, "Add a secret",
    edited => [
      nameField(draft, edited, "API_TOKEN"),
      valueField({ required: true, ...bind(draft, "value", edited) }, "It is not put into the file, nor shown again."),
      !isInput(assembly, draft.variable.trim()) && componentChoice(assembly, draft, edited, false),
    ],
    changes, () => stored && change("PUT", path`secrets/${assembly.name}/${stored}`, { value: draft.value }));
}

/** @param {Assembly} assembly */
export function askImport(assembly) {
  const draft = { component: "", secrecy: "names", envPath: "" };
  askChange(assembly, "Import a .env file",
    edited => [
      envFileField(draft, edited, "Each line becomes a setting. Other settings stay."), componentChoice(assembly, draft, edited, true),
      !draft.component && envPathField(draft, edited),
      choice("Secrets", "secrecy", [["names", "Names such as PASSWORD or TOKEN"], ["all", "Every line"]], bind(draft, "secrecy", edited)),
    ],
    async () => {
      const file = await envFileOf(draft);
      if (!file) throw new Problem({ detail: "Paste or choose a .env file first." });
      const scope = draft.component ? { component: draft.component } : { file: draft.envPath.trim() || undefined };
      return { envFile: { ...file, ...scope, isSecret: draft.secrecy === "all" || undefined } };
    });
}

/** @param {Assembly} assembly @param {Variable} variable */
export function askRemoval(assembly, { name, component, file, storedSecret }) {
  askChange(assembly, component ? `Remove ${name} from ${component}?` : `Remove ${name}?`,
    () => storedSecret && h("p", {}, `The stored secret ${storedSecret} stays, because a rollback needs it. You can delete it under Data.`),
    async () => ({ unset: [{ name, component, file }] }));
}

/** @param {Assembly} assembly @param {string} secret @param {Variable[]} all */
export function askSecretValue(assembly, secret, all) {
  const readers = all.filter(each => each.storedSecret === secret).flatMap(each => each.components);
  const users = assembly.specification.components
    .filter(each => !each.isJob && assembly.counts[each.name] && readers.includes(each.name)).map(each => each.name);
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
