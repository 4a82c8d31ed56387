// Fields, buttons, and the work that they start.

import { Problem } from "../base/api.js";
import { h, redraw } from "../base/draw.js";
import { lastLinesOf } from "./lines.js";
import { remedyFor } from "./refusals.js";
import { sentence } from "./sentences.js";

/** @param {Content} text @param {(event: Event) => unknown} onclick @param {Record<string, unknown>} props */
export const button = (text, onclick, props = {}) => h("button", { type: "button", key: text, onclick, ...props }, text);

/**
 * A button in a row, whose subject a screen reader tells.
 * @param {string} text @param {string} subject @param {() => unknown} onclick
 */
export const rowButton = (text, subject, onclick) => button(text, onclick, { class: "slim", "aria-label": `${text} ${subject}` });

/** @param {string} label @param {Sketch} control @param {Content} [hint] */
export const labelled = (label, control, hint) =>
  h("label.field", { key: label }, h("span", {}, label), control, hint && h("small.quiet", {}, hint));

/** @param {string} label @param {string} name @param {Record<string, unknown>} props @param {Content} [hint] */
export function field(label, name, props = {}, hint) {
  return labelled(label, h("input", { name, autocomplete: "off", autocapitalize: "none", spellcheck: "false", ...props }), hint);
}

/**
 * @param {string} label @param {string} name @param {(string | string[])[]} options Values, or pairs of value and text.
 * @param {Record<string, unknown>} props @param {Content} [hint]
 */
export function choice(label, name, options, props = {}, hint) {
  const items = options.map(option => [option].flat()).map(([value, text]) => h("option", { key: value, value }, text ?? value));
  return labelled(label, h("select", { name, ...props }, items), hint);
}

/** @param {string} label @param {string} name @param {Record<string, unknown>} props */
export const checkbox = (label, name, props = {}) => h("label.check", {}, h("input", { type: "checkbox", name, ...props }), label);

/**
 * The props that tie a control to `values[name]`.
 * @param {Values} values @param {string} name @param {() => unknown} [changed]
 */
export function bind(values, name, changed) {
  const update = (/** @type {{target: HTMLInputElement}} */ { target }) => {
    if (values[name] === target.value) return;
    values[name] = target.value;
    changed?.();
  };
  return { value: values[name], oninput: update, onchange: update };
}

/**
 * Returns a function that runs `work` once the typing pauses.
 * @param {AbortSignal} signal @param {() => unknown} work
 */
export function debounced(signal, work) {
  let timer = 0;
  return () => {
    clearTimeout(timer);
    timer = setTimeout(() => signal.aborted || work(), 300);
  };
}

/** A call that a person starts. A second press does nothing while it runs, and its failure is kept to be shown. */
export class Task {
  constructor() {
    this.isBusy = false;
    /** @type {Failure | undefined} */
    this.problem = undefined;
  }

  /** @param {() => unknown} work */
  async run(work) {
    if (this.isBusy) return;
    this.isBusy = true;
    this.problem = undefined;
    try {
      await work();
    } catch (error) {
      this.problem = Problem.from(error);
    } finally {
      this.isBusy = false;
      redraw();
    }
  }

  /** @param {(values: Values) => unknown} submit @param {Content[]} content */
  form(submit, ...content) {
    const onsubmit = (/** @type {Event & {target: HTMLFormElement}} */ event) => {
      event.preventDefault();
      this.run(() => submit(/** @type {Values} */ (Object.fromEntries(new FormData(event.target)))));
    };
    return h("form.stack", { onsubmit }, content);
  }

  /**
   * A disabled button would lose the focus, so this one only looks disabled.
   * @param {string} text
   */
  submitButton(text, isDangerous = false) {
    return h("button.main", { class: isDangerous && "danger", "aria-disabled": this.isBusy }, text);
  }

  /** Tells the failure, unless an editor shows it at its line. */
  complaint() {
    if (!this.problem || this.problem.errors.some(error => error.line)) return null;
    const { code, message, errors } = this.problem;
    // The message of a file with several mistakes only counts them.
    const more = code === "invalid-file" && errors.length > 1 && errors.map(error => h("div", {}, `${error.field}: ${error.message}`));
    const text = code === "changed" ? "Somebody has changed this assembly meanwhile. Nothing was done; look at it and try again." : message;
    // A failed build sends the end of its log after the reason.
    const [reason, ...lines] = text.split("\n");
    const created = (/** @type {Element} */ element) => element.scrollIntoView({ block: "nearest" });
    return h("div.need.bad", { role: "alert", created }, h("div", {}, sentence(reason), lastLinesOf(lines), more),
      remedyFor(this.problem));
  }
}
