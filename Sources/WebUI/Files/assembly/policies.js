// The policies of an assembly, and their replay on recorded feedback.

import { Problem, call, change, getList, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { watched } from "../base/live.js";
import { ago, count, measure, plain, when } from "../base/words.js";
import { ask, confirmLoss, tell } from "../parts/dialog.js";
import { editor, mistakeList } from "../parts/editor.js";
import { bind, button, choice, rowButton } from "../parts/forms.js";
import { aside, help, loaded, row, section, table, warning } from "../parts/layout.js";
import { momentItem, timeline } from "../parts/timeline.js";
import { mayChange } from "./actions.js";
import { spans } from "./graphs.js";
import { PolicyForm } from "./policy-form.js";

/** @param {PolicyStatus} status */
function sentence({ policy: { components, scale, heal, place }, count: now }) {
  const subject = components.join(", ");
  if (scale) {
    const aim = scale.metric && (scale.isPercent ? `${scale.target} % of what it requires` : measure(scale.metric, scale.target));
    return `Scales ${subject} between ${scale.minimum} and ${scale.maximum}${aim ? ` to keep ${scale.metric} at ${aim}` : ""}`
      + `${scale.schedules?.length ? `, with ${count(scale.schedules.length, "schedule")}` : ""}; now ${now}`;
  }
  if (!heal) return `Keeps ${subject} ${place?.kind} by ${place?.by}`;
  return `Heals ${subject} after ${heal.afterMilliseconds / 1000} s: ${count(heal.restarts, "restart")}, `
    + `then ${count(heal.replacements, "replacement")}`;
}

/** @param {Replay} replay @param {string} assembly */
function drawReplay({ from, until, decisions, warnings, gaps }, assembly) {
  const acted = decisions.length ? `have made ${count(decisions.length, "decision")}` : "not have acted";
  return [
    h("p", { role: "status" }, `From ${when(from)} until ${when(until)} it would ${acted}. Nothing was changed.`),
    [...warnings, ...gaps].map(warning),
    decisions.length > 0
      && timeline(decisions.map((each, index) => momentItem({ ...each, id: `${index}`, assembly, kind: "decision", tone: "act" }))),
  ];
}

/**
 * Opens the form of a policy. A person may go on with its text instead.
 * @param {Assembly} assembly @param {import("./policy-form.js").Kind | Policy} start
 */
function editPolicy(assembly, start) {
  const { name } = assembly;
  const draft = { text: "", since: "24h" };
  /** @type {Replay | undefined} */
  let replay;
  const forget = () => replay = undefined;
  /** @type {PolicyForm | undefined} */
  let form = new PolicyForm(assembly, start, forget);
  const text = () => {
    if (form?.mistake) throw new Problem({ detail: form.mistake });
    return form?.text ?? draft.text;
  };
  const useText = () => {
    draft.text = form?.text ?? "";
    form = undefined;
  };
  const tryIt = async () => replay = await call("POST", path`assemblies/${name}/policy-test`, { ...draft, text: text() });
  ask({
    title: typeof start === "string" ? `A ${start} policy for ${name}` : `The policy ${start.name}`,
    body(task) {
      const mistakes = task.problem?.errors.filter(error => error.line) ?? [];
      const byField = mistakes.map(({ field, message }) => ({ field: field.split(".").at(-1) ?? "", message }));
      return [
        form ? [form.draw(), mistakeList(byField, false)] : editor("Policy", { ...bind(draft, "text", forget), rows: 11 }, mistakes),
        h("div.head.small", {}, help("policies", "", "About policies"), form && button("Edit as text", useText, { class: "bare" })),
        h("div.filters", {}, choice("Try it on", "since", spans, bind(draft, "since", forget)), button("Replay", () => task.run(tryIt))),
        replay && drawReplay(replay, name),
      ];
    },
    verb: mayChange(assembly) ? "Set policy" : undefined,
    submit: async () => tell("The policy is set.", await change("POST", path`assemblies/${name}/policies`, { text: text() })),
  });
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function policiesTab({ signal, name }) {
  /** @type {Loaded<List<PolicyStatus>>} */
  const policies = watched(signal, name, () => getList(path`assemblies/${name}/policies`));
  const remove = (/** @type {Policy} */ policy) => confirmLoss("Remove", `the policy ${policy.name}`,
    `This writes a new revision.${policy.scale ? " The component returns to its own count." : ""}`,
    () => change("DELETE", path`assemblies/${name}/policies/${policy.name}`));
  return assembly => section("Policies",
    loaded(policies, "the policies", list => table(list.items, each => each.policy.name, {
      Policy: each => [
        h("b", {}, each.policy.name), h("div", {}, sentence(each)),
        each.hindrance && h("div.small.warned", {}, plain(each.hindrance, name)),
        each.lastDecision && aside(`${ago(each.lastDecision.time)}: ${plain(each.lastDecision.text, name)}`),
      ],
      ".actions": ({ policy }) => [
        rowButton(mayChange(assembly) ? "Edit or replay…" : "Replay…", policy.name, () => editPolicy(assembly, policy)),
        mayChange(assembly) && rowButton("Remove…", policy.name, () => remove(policy)),
      ],
    }, "No policies yet. A policy scales, heals or places instances automatically. You can replay recorded metrics to test it first.")),
    mayChange(assembly) && row(/** @type {const} */ (["scaling", "healing", "placement"]).map(kind =>
      button(`Add ${kind}…`, () => editPolicy(assembly, kind), { class: "slim" }))));
}
