// The one dialog, and the notice that tells how an action went.

import { Problem } from "../base/api.js";
import { h, redraw } from "../base/draw.js";
import { Task, button, field } from "./forms.js";
import { row } from "./layout.js";
import { sentence } from "./sentences.js";

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {(task: Task) => Content} body
 * @property {string | (() => string)} [verb] The text of the main button. Without one, the dialog only informs.
 * @property {(values: Values) => unknown} [submit] The dialog stays open if it fails, or returns "stay".
 * @property {boolean} [isDangerous]
 * @property {AbortController} [life] Is aborted when the dialog closes.
 */

/** @type {Question & {task: Task, key: number} | undefined} */
let open;
let dialogs = 0;
/** @type {{text: string, warnings: string[]} | undefined} */
let notice;
let noticeTimer = 0;

/** @param {Question} question */
export function ask(question) {
  closeDialog();
  open = { ...question, task: new Task(), key: ++dialogs };
}

export function closeDialog() {
  // The browser gives the focus back only if the dialog is closed before it is removed.
  document.querySelector("dialog")?.close();
  open?.life?.abort();
  open = undefined;
  redraw();
}

/**
 * Asks before something is lost.
 * @param {string} verb @param {string} subject @param {string} effect @param {() => unknown} submit
 */
export function confirmLoss(verb, subject, effect, submit) {
  ask({ title: `${verb} ${subject}?`, body: () => h("p", {}, effect), verb, submit, isDangerous: true });
}

/**
 * Shows a secret that the gateway tells only once.
 * @param {string} title @param {string} secret @param {string} advice
 */
export function reveal(title, secret, advice) {
  const onfocus = (/** @type {{target: HTMLInputElement}} */ event) => event.target.select();
  ask({ title, body: () => field("Copy it now; it is not shown again", "secret", { value: secret, readonly: true, onfocus }, advice) });
}

/**
 * Shows a notice. It stays until it is dismissed if it has warnings.
 * @param {string} text @param {{warnings?: string[]}} answer
 */
export function tell(text, { warnings = [] } = {}) {
  dismiss();
  notice = { text, warnings };
  if (!warnings.length) noticeTimer = setTimeout(dismiss, 5000);
}

function dismiss() {
  clearTimeout(noticeTimer);
  notice = undefined;
  redraw();
}

/**
 * Tells the outcome of an action that needs no dialog.
 * @param {Promise<any>} action @param {string} [success]
 */
export function report(action, success) {
  action.then(answer => success && tell(success, answer), error => tell("That did not work.", { warnings: [Problem.from(error).message] }));
}

export function drawNotice() {
  return h("div.notices", { role: "status" }, notice && h("div.sheet.notice", {},
    h("div", {}, notice.text, notice.warnings.map(text => h("div.warned", {}, sentence(text)))),
    button("Dismiss", dismiss, { class: "slim" })));
}

export function drawDialog() {
  if (!open) return null;
  const { key, title, body, verb, submit, isDangerous, task } = open;
  const onclose = () => open?.key === key && closeDialog();
  const finish = async (/** @type {Values} */ values) => {
    if (await submit?.(values) !== "stay") onclose();
  };
  return h("dialog", { key, "aria-label": title, onclose, created: (/** @type {HTMLDialogElement} */ dialog) => dialog.showModal() },
    task.form(finish, h("h2", {}, title), body(task), task.complaint(),
      row(button(verb ? "Cancel" : "Close", closeDialog),
        verb && task.submitButton(typeof verb === "string" ? verb : verb(), isDangerous))));
}
