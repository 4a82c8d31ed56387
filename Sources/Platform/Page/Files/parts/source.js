// The file of a launch or an update: pasted, chosen or dropped, and checked while it is typed.

import { Problem, call } from "../base/api.js";
import { h, redraw } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { bytes } from "../base/words.js";
import { report } from "./dialog.js";
import { editor, mistakeList } from "./editor.js";
import { bind, button, debounced, field } from "./forms.js";
import { aside, because, empty, row, section, state } from "./layout.js";

const largestFileBytes = 64 << 20;
const largestTextBytes = 1 << 20;
const mostBuildLines = 5000;
/** @type {Values} */
const forms = { assembly: "assembly file", compose: "compose file", tosca: "TOSCA template" };
const example = `name: greeter
inputs:
  word: Hello
components:
  web:
    count: 2
    command: [sh, -c, 'while sleep 2; do echo "$WORD"; done']
    env: {WORD: "\${word}"}
`;

/**
 * Reads UTF-8 as text to edit, and anything else as it is.
 * @param {File} file @returns {Promise<Upload>}
 */
async function readFile(file) {
  const fileName = file.name;
  if (file.size > largestFileBytes) throw new Problem({ detail: `${fileName} is larger than ${bytes(largestFileBytes)}.` });
  const base64 = await new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).split(",")[1] ?? "");
    reader.onerror = () => reject(new Problem({ detail: `${fileName} cannot be read. If it is a folder, pack it as a zip file.` }));
    reader.readAsDataURL(file);
  });
  if (file.size > largestTextBytes) return { base64, fileName };
  const text = await file.text();
  return text.includes("\0") || text.includes("\ufffd") ? { base64, fileName } : { text, fileName };
}

/**
 * Repeats a launch or an update while an image is built for it. After the signal the build goes on, but nothing is launched.
 * @param {() => Promise<any>} send @param {AbortSignal} signal @param {(news: string, log: string[]) => void} progressed
 */
export async function afterBuilds(send, signal, progressed) {
  /** @type {Map<string, number>} The number of lines that were seen, by attempt. Successive answers overlap. */
  const seen = new Map();
  /** @type {string[]} */
  let log = [];
  for (;;) {
    try {
      return await send();
    } catch (error) {
      const { code, subject, message, builds } = Problem.from(error);
      if (code !== "timeout" || subject !== "component" || signal.aborted) throw error;
      for (const { component, attempt, offset, lines } of builds ?? []) {
        const count = seen.get(attempt) ?? 0;
        const added = offset > count ? [`(${offset - count} lines are left out)`, ...lines] : lines.slice(count - offset);
        log = [...log, ...added.map(line => `${component} | ${line}`)].slice(-mostBuildLines);
        seen.set(attempt, Math.max(count, offset + lines.length));
      }
      progressed(builds?.map(({ component, node }) => `building ${component} on ${node}`).join(", ") ?? message, log);
      redraw();
    }
  }
}

export class Source {
  /**
   * @param {AbortSignal} signal @param {Values} draft Holds the fields of an Upload, and the name. @param {() => void} changed
   * @param {string} [assembly] The assembly whose file is edited.
   */
  constructor(signal, draft, changed, assembly) {
    this.draft = draft;
    this.assembly = assembly;
    this.isDragging = false;
    /** @type {Loaded<Check | undefined>} */
    this.check = new Resource(signal, async () => this.isEmpty ? undefined : call("POST", "check", this.request), 0);
    const checkSoon = debounced(signal, () => this.check.refresh());
    this.changed = () => {
      changed();
      checkSoon();
    };
    for (const name of /** @type {const} */ (["dragover", "dragleave", "drop"])) {
      document.addEventListener(name, event => this.drag(event), { signal });
    }
  }

  get isEmpty() {
    return !this.draft.base64 && !this.draft.text.trim();
  }

  /** @returns {Upload} */
  get upload() {
    const { text, base64, fileName, entry } = this.draft;
    return { ...base64 ? { base64, entry: entry || undefined } : { text }, fileName: fileName || undefined };
  }

  /** The upload as the gateway needs it. An edited text is read among the files that its assembly keeps. */
  get request() {
    const named = { ...this.upload, name: this.draft.name.trim() || undefined };
    return this.assembly && !this.draft.base64 ? { ...named, edited: true } : named;
  }

  /** @param {Upload} upload */
  replace(upload) {
    Object.assign(this.draft, { text: "", base64: "", fileName: "", entry: "" }, upload);
    this.changed();
    redraw();
  }

  /** @param {File} [file] */
  open(file) {
    if (file) report(readFile(file).then(upload => this.replace(upload)));
  }

  /** @param {DragEvent} event */
  drag(event) {
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    this.isDragging = event.type === "dragover";
    if (event.type === "drop") this.open(event.dataTransfer.files[0]);
    redraw();
  }

  /** @param {Mistake[]} refused The mistakes that a plan has found, which knows the inputs. */
  draw(refused) {
    const { draft, check: { value: check, problem } } = this;
    const found = check?.errors.map(error => ({ ...error, field: error.element, message: error.text })) ?? [];
    const mistakes = refused.some(error => error.line) ? refused : found;
    const onchange = (/** @type {{target: HTMLInputElement}} */ { target }) => {
      this.open(target.files?.[0]);
      target.value = "";
    };
    const placeholder =
      "Paste an assembly file, a compose file\nor a TOSCA template, or drop it here.\nDrop a folder as a zip or tar file.";
    const archive = () => [
      empty(h("b", {}, draft.fileName), ` · ${bytes(draft.base64.length * 3 / 4)} `, button("Remove", () => this.replace({}))),
      field("Main file in the archive", "entry", bind(draft, "entry", this.changed), "Needed only if the archive does not name it."),
      mistakeList(mistakes, false),
    ];
    return section(draft.fileName || "File",
      h("div.stack", { class: this.isDragging && "dragging" },
        draft.base64 ? archive() : editor("File", { ...bind(draft, "text", this.changed), placeholder, rows: 22 }, mistakes),
        problem && aside("Cannot check the file. ", because(problem)),
        check && !mistakes.length && aside(state("good", `A valid ${forms[check.form ?? ""] ?? "file"}`))),
      row(this.isEmpty && button("Try an example", () => this.replace({ text: example }), { class: "slim" }),
        h("label.button.slim", {}, "Choose a file…", h("input.unseen", { type: "file", onchange }))));
  }
}
