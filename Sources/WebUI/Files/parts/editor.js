// A text area with line numbers, and mistakes at their lines. Tab leaves it, as keyboard users expect.

import { h } from "../base/draw.js";
import { button } from "./forms.js";

/** @param {string} label @param {{value: string} & Record<string, unknown>} props @param {Mistake[]} mistakes */
export function editor(label, props, mistakes) {
  const wrong = new Set(mistakes.map(mistake => mistake.line));
  /** @type {Content[]} */
  const numbers = [];
  let run = "";
  for (let line = 1, last = props.value.split("\n").length; line <= last; line++) {
    if (wrong.has(line)) numbers.push(run, h("mark", {}, line));
    run = wrong.has(line) ? "" : `${run}${line}\n`;
  }
  // A paste scrolls before its numbers exist, so they follow after the redraw that scrolling causes.
  const drawn = (/** @type {Element} */ area) => area.previousElementSibling?.scrollTo(0, area.scrollTop);
  return h("div.stack.editing", {},
    h("div.editor", {},
      h("pre", { "aria-hidden": true }, numbers, run),
      h("textarea", {
        "aria-label": label, "aria-invalid": mistakes.length > 0, wrap: "off", spellcheck: "false", autocapitalize: "none",
        drawn, onscroll() {}, ...props,
      })),
    mistakeList(mistakes, true));
}

/** @param {Mistake[]} mistakes @param {boolean} hasEditor An archive has none, so its mistakes name their files. */
export function mistakeList(mistakes, hasEditor) {
  return h("div.needs", { role: "alert" }, mistakes.map(({ field, message, file, line }) => h("div.need.bad", {},
    h("div", {}, !hasEditor && file && h("b", {}, file, line && `, line ${line}`, ": "), field && [h("code", {}, field), ": "], message),
    hasEditor && line && button(`Line ${line}`, event => selectLine(event, line), { class: "slim" }))));
}

/** @param {Event} event @param {number} line */
function selectLine({ target }, line) {
  const area = target instanceof Element && target.closest(".editing")?.querySelector("textarea");
  if (!area) return;
  const lines = area.value.split("\n");
  const end = lines.slice(0, line).join("\n").length;
  area.focus();
  area.setSelectionRange(end - (lines[line - 1] ?? "").length, end);
  area.scrollTop = (line - 4) * parseFloat(getComputedStyle(area).lineHeight);
}
