// The console: a terminal inside an instance, or in a one-off run beside it.

import { h } from "../base/draw.js";
import { shortName } from "../base/words.js";
import { mayChange } from "../assembly/actions.js";
import { Task, bind, button, choice, field } from "../parts/forms.js";
import { aside, empty, help, state } from "../parts/layout.js";
import { Command } from "./command.js";
import { bytesOfKey, bytesOfPaste } from "./keys.js";

/** @typedef {import("./screen.js").ScreenLine} ScreenLine */

const shell = "if command -v bash >/dev/null; then exec bash; else exec sh; fi";
const rulerColumns = 10;

/**
 * The lines that have scrolled out never change, so each is described once.
 * @type {WeakMap<ScreenLine, Sketch>}
 */
const pastSketches = new WeakMap();

/** @param {ScreenLine} line @param {number} [cursor] */
function drawLine({ cells, key }, cursor) {
  /** @type {{look: string, text: string}[]} */
  const runs = [];
  cells.forEach(({ text, look: own }, column) => {
    const [look, last] = [column === cursor ? `${own} caret` : own, runs.at(-1)];
    if (last?.look === look && !look.includes("double")) last.text += text;
    else if (text) runs.push({ look, text });
  });
  const last = runs.at(-1);
  if (last?.look === "") last.text = last.text.trimEnd();
  return h("div", { key }, runs.map(({ look, text }) => look ? h("span", { class: look }, text) : text));
}

/** @param {Command} command */
function drawLines({ terminal: { screen, showsCursor }, outcome }) {
  const past = screen.covered ? [] : screen.past.map(line => pastSketches.get(line) ?? pastSketches.set(line, drawLine(line)).get(line));
  const cursor = showsCursor && !outcome ? Math.min(screen.column, screen.columns - 1) : undefined;
  return [...past, ...screen.lines.map((line, row) => drawLine(line, row === screen.row ? cursor : undefined))];
}

/**
 * Returns the number of characters that fit.
 * @param {Element} [element]
 */
function sizeOf(element) {
  const ruler = element?.parentElement?.querySelector(".ruler")?.getBoundingClientRect();
  if (!element || !ruler?.width) return { rows: 24, columns: 80 };
  const columns = Math.floor(element.clientWidth / (ruler.width / rulerColumns));
  return { rows: Math.max(2, Math.floor(element.clientHeight / ruler.height)), columns: Math.max(10, columns) };
}

/** @param {Assembly} assembly @param {boolean} isOneOff */
function targetsOf({ name, instances }, isOneOff) {
  const usable = instances.filter(each => isOneOff ? each.report : ["running", "unhealthy", "starting"].includes(each.state));
  return [...new Set(usable.map(each => each.instance.slice(name.length + 1)))];
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function consoleTab({ signal, name, query }) {
  const chosen = { instance: query.get("instance") ?? "", where: "inside", line: "" };
  const task = new Task();
  /** @type {Command | undefined} */
  let command;
  /** @type {Element | undefined} */
  let element;
  let followedTop = 0;
  const watcher = new ResizeObserver(() => command?.resize(sizeOf(element)));
  signal.addEventListener("abort", () => {
    watcher.disconnect();
    command?.end();
  });
  const focus = () => element?.parentElement?.querySelector("textarea")?.focus({ preventScroll: true });
  const type = (/** @type {string} */ text) => {
    followedTop = 0;
    command?.type(text);
  };
  const flush = (/** @type {InputEvent & {target: HTMLTextAreaElement}} */ { target, isComposing }) => {
    if (isComposing) return;
    type(target.value.replaceAll("\n", "\r"));
    target.value = "";
  };
  const keyboard = {
    "aria-label": "Terminal", autocapitalize: "none", autocomplete: "off", autocorrect: "off", spellcheck: "false",
    oninput: flush,
    created: (/** @type {Element} */ area) => area.addEventListener("compositionend", /** @type {any} */ (flush)),
    onkeydown(/** @type {KeyboardEvent} */ event) {
      const bytes = command && !command.outcome && bytesOfKey(event, command.terminal.hasApplicationKeys);
      if (!bytes) return;
      event.preventDefault();
      type(bytes);
    },
    onpaste(/** @type {ClipboardEvent} */ event) {
      event.preventDefault();
      type(bytesOfPaste(event.clipboardData?.getData("text") ?? "", command?.terminal.bracketsPaste ?? false));
    },
  };
  const output = {
    role: "log", "aria-live": "off", "aria-label": "Output", tabindex: 0,
    created: (/** @type {Element} */ made) => watcher.observe(element = made),
    onclick: () => getSelection()?.isCollapsed && focus(),
    // The output stands still while the reader has scrolled up.
    drawn(/** @type {Element} */ lines) {
      if (lines.scrollTop < Math.min(followedTop, lines.scrollHeight - lines.clientHeight) - 1) return;
      lines.scrollTop = lines.scrollHeight;
      followedTop = lines.scrollTop;
    },
  };

  return assembly => {
    if (!mayChange(assembly)) return empty("The console needs the role operator.");
    const oneOff = chosen.where === "beside";
    const targets = targetsOf(assembly, oneOff);
    const instance = targets.find(each => each === chosen.instance) ?? targets[0];
    const isOpen = Boolean(command && !command.outcome);
    const start = () => {
      if (isOpen || !instance) return;
      command = new Command(name, { instance, oneOff, command: ["sh", "-c", chosen.line.trim() || shell] }, sizeOf(element));
      element?.parentElement?.scrollIntoView({ block: "nearest" });
      focus();
    };
    const { started, outcome } = command ?? {};
    const status = outcome ? state(outcome.tone, outcome.text)
      : started ? state("good", `Connected to ${shortName(started.instance)} on ${started.node}. Shift+Tab leaves the terminal.`)
        : command ? state("busy", "Starting…")
          : !instance && (oneOff ? "There is no instance." : "No instance runs. Try a one-off run.");
    return h("section", {},
      task.form(start, h("div.filters", {},
        choice("Where", "where", [["inside", "In an instance"], ["beside", "In a one-off run"]],
          { ...bind(chosen, "where"), disabled: isOpen }),
        choice("Instance", "instance", targets.map(each => [each, each.replace(".", " ")]),
          { ...bind(chosen, "instance"), value: instance, disabled: isOpen }),
        field("Command", "line", { type: "search", placeholder: "a shell", ...bind(chosen, "line"), disabled: isOpen }),
        isOpen ? button("End", () => command?.end()) : instance && task.submitButton("Start"))),
      h("div.small", { role: "status" }, status || "It gets the component's files, variables and secrets."),
      h("div.terminal", {},
        h("span.ruler", { "aria-hidden": true }, "x".repeat(rulerColumns)),
        h("div.output", output, command && drawLines(command)), h("textarea.unseen", keyboard)),
      aside("Leaving this tab ends the command. The audit records its start, but not what you type. ",
        help("page", "the-console", "About the console")));
  };
}
