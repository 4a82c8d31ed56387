// The source of a launch or an update: a text, an archive or a folder. It is checked while it is typed.

import { Problem, call } from "../base/api.js";
import { h, redraw } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { bytes, count } from "../base/words.js";
import { readFile } from "../upload/file.js";
import { Folder, chosenItem, droppedItem } from "../upload/folder.js";
import { report } from "./dialog.js";
import { editor, mistakeList } from "./editor.js";
import { bind, button, debounced, field } from "./forms.js";
import { aside, because, empty, row, section, state } from "./layout.js";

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

/** @type {WeakMap<Values, Folder>} The folder from which a draft's archive was packed. */
const folders = new WeakMap();

export class Source {
  /**
   * @param {AbortSignal} signal @param {Values} draft Holds the fields of an Upload, and the name. @param {() => void} changed
   * @param {string} [assembly] The assembly whose file is edited.
   */
  constructor(signal, draft, changed, assembly) {
    this.draft = draft;
    this.assembly = assembly;
    this.isDragging = false;
    /** @type {{name: string} | undefined} The file or folder that is being read. */
    this.opening = undefined;
    /** @type {Loaded<Check | undefined>} */
    this.check = new Resource(signal, async () => this.isEmpty ? undefined : this.checked(), 0);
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
    const leftOut = folders.get(this.draft)?.leftOut;
    const named = { ...this.upload, name: this.draft.name.trim() || undefined, leftOut: leftOut?.length ? leftOut : undefined };
    return this.assembly && !this.draft.base64 ? { ...named, edited: true } : named;
  }

  /** @returns {Promise<Check>} */
  async checked() {
    for (;;) {
      const sent = this.draft.base64;
      /** @type {Check} */
      const check = await call("POST", "check", this.request);
      if (!await this.include(check.leftOut, sent)) return check.lacksOnlyValues ? { ...check, valid: true, errors: [] } : check;
    }
  }

  /**
   * Makes a call that sends the source, and repeats it if the gateway needs an ignored path of the folder.
   * @template T @param {() => Promise<T>} send @returns {Promise<T>}
   */
  async sending(send) {
    for (;;) {
      const sent = this.draft.base64;
      try {
        return await send();
      } catch (error) {
        const { code, subject, subjectName } = Problem.from(error);
        if (code !== "not-found" || subject !== "files" || !await this.include(subjectName, sent)) throw error;
      }
    }
  }

  /**
   * Packs the folder again with a further path. Returns false if the archive that was sent cannot be improved.
   * @param {string | undefined} path @param {string} sent
   */
  async include(path, sent) {
    const folder = folders.get(this.draft);
    if (!path || !folder) return false;
    const upload = await folder.including(path);
    if (folders.get(this.draft) === folder) Object.assign(this.draft, upload);
    return this.draft.base64 !== sent;
  }

  /** @param {Upload} upload @param {Folder} [folder] */
  replace(upload, folder) {
    Object.assign(this.draft, { text: "", base64: "", fileName: "", entry: "" }, upload);
    if (folder) folders.set(this.draft, folder);
    else folders.delete(this.draft);
    // The verdict on the last source must not stand beside this one.
    this.check.value = undefined;
    this.changed();
    redraw();
  }

  /** @param {File | Folder} [chosen] */
  open(chosen) {
    if (!chosen) return;
    const opening = this.opening = { name: chosen instanceof Folder ? chosen.root.name : chosen.name };
    const reading = chosen instanceof Folder ? chosen.archive : readFile(chosen);
    report(reading.then(upload => this.opening === opening && this.replace(upload, chosen instanceof Folder ? chosen : undefined))
      .finally(() => {
        if (this.opening === opening) this.opening = undefined;
        redraw();
      }));
  }

  /** @param {DragEvent} event */
  drag(event) {
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    this.isDragging = event.type === "dragover";
    if (event.type === "drop") {
      const entry = [...event.dataTransfer.items].find(item => item.kind === "file")?.webkitGetAsEntry();
      this.open(entry?.isDirectory ? new Folder(droppedItem(entry)) : event.dataTransfer.files[0]);
    }
    redraw();
  }

  /** @param {string} label @param {boolean} takesFolder */
  chooser(label, takesFolder) {
    const onchange = (/** @type {{target: HTMLInputElement}} */ { target }) => {
      const files = [...target.files ?? []];
      this.open(takesFolder && files.length ? new Folder(chosenItem(files)) : files[0]);
      target.value = "";
    };
    return h("label.button.slim", {}, label, h("input.unseen", { type: "file", webkitdirectory: takesFolder, onchange }));
  }

  /** @param {Mistake[]} refused The mistakes that a plan has found, which knows the inputs. */
  draw(refused) {
    const { draft, check: { value: check, problem } } = this;
    const found = check?.errors.map(error => ({ ...error, field: error.element, message: error.text })) ?? [];
    const mistakes = refused.some(error => error.line) ? refused : found;
    const placeholder = "Drop your project's folder here,\nor its zip or tar file.\n\n"
      + "Or paste a compose file, an assembly\nfile or a TOSCA template.";
    const leftOut = folders.get(draft)?.leftOut.length ?? 0;
    const archive = () => [
      empty(h("b", {}, draft.fileName), ` · ${bytes(draft.base64.length * 3 / 4)} `, button("Remove", () => this.replace({})),
        leftOut > 0 && aside(`.dockerignore leaves out ${count(leftOut, "folder or large file", "folders or large files")}.`)),
      field("Main file in the archive", "entry", bind(draft, "entry", this.changed), "Needed only if the archive does not name it."),
      mistakeList(mistakes, false),
    ];
    return section(draft.fileName || "File",
      h("div.stack", { class: this.isDragging && "dragging" },
        draft.base64 ? archive() : editor("File", { ...bind(draft, "text", this.changed), placeholder, rows: 22 }, mistakes),
        this.opening && aside(state("busy", `Reading ${this.opening.name}…`)),
        problem && aside("Cannot check the file. ", because(problem)),
        check && !mistakes.length && aside(state("good", `A valid ${forms[check.form ?? ""] ?? "file"}`)),
        check?.lacksOnlyValues && aside("It lacks a file with values, such as .env. Paste them here, unless the cluster has them.")),
      row(this.isEmpty && button("Try an example", () => this.replace({ text: example }), { class: "slim" }),
        this.chooser("Choose a file…", false), this.chooser("Choose a folder…", true)));
  }
}
