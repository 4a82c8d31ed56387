// The live log of an assembly, from its agents.

import { rememberQuery } from "../base/address.js";
import { download, path, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { live, rowOf } from "../base/live.js";
import { follow } from "../base/stream.js";
import { clock, shortName } from "../base/words.js";
import { report } from "../parts/dialog.js";
import { bind, button, choice, debounced, field } from "../parts/forms.js";
import { aside, because, link } from "../parts/layout.js";
import { lineText } from "../parts/lines.js";

/** Follows the newest lines. It stands still while the reader has scrolled up or selected text. */
export class LiveLog {
  /** @param {Visit} visit @param {number} capacity @param {Values} filter */
  constructor({ signal, name }, capacity, filter = {}) {
    this.name = name;
    this.capacity = capacity;
    this.filter = filter;
    /** @type {Sketch[]} */
    this.newest = [];
    this.shown = this.newest;
    this.received = 0;
    /** @type {Set<string>} */
    this.gaps = new Set();
    /** @type {Element | undefined} */
    this.element = undefined;
    this.followedTop = 0;
    this.connection = new AbortController();
    signal.addEventListener("abort", () => this.connection.abort());
    this.connect();
  }

  /** Starts again with the present filter. */
  connect() {
    this.connection.abort();
    this.connection = new AbortController();
    this.shown = this.newest = [];
    this.resume();
    const tail = Math.ceil(this.capacity / (this.filter.instance ? 1 : Math.ceil((rowOf(this.name)?.instances || 1) / 4)));
    let isFirst = true;
    follow(withQuery(path`assemblies/${this.name}/logs/stream`, { ...this.filter, tail }), this.connection.signal, {
      opened: () => {
        isFirst = true;
        this.gaps.clear();
      },
      event: (kind, data) => {
        if (kind === "gap") this.gaps.add(data.text);
        if (kind !== "lines") return;
        // Each connection begins with the tail, which replaces the lines of the one before.
        this.append(isFirst ? [] : this.newest, data);
        isFirst = false;
      },
      ended: problem => problem && (this.gaps = new Set([`Cannot show new lines. ${because(problem)}`])),
    });
  }

  /** @param {Sketch[]} earlier @param {Line[]} lines */
  append(earlier, lines) {
    const sketches = lines.slice(-this.capacity).map(line => h("div.line", { key: this.received++ },
      h("time.quiet", { title: line.time }, clock(line.time)), " ", h("b", { title: `on ${line.node}` }, shortName(line.instance)),
      lineText(line, [this.filter.text])));
    this.newest = earlier.concat(sketches).slice(-this.capacity);
  }

  get hasSelection() {
    const selection = getSelection();
    return Boolean(selection && !selection.isCollapsed && this.element?.contains(selection.anchorNode));
  }

  get isHeld() {
    if (!this.element) return false;
    const { scrollTop, scrollHeight, clientHeight } = this.element;
    return this.hasSelection || scrollTop < Math.min(this.followedTop, scrollHeight - clientHeight) - 1;
  }

  resume() {
    if (this.hasSelection) getSelection()?.removeAllRanges();
    this.followedTop = 0;
  }

  draw(size = "") {
    const { isHeld } = this;
    if (!isHeld) this.shown = this.newest;
    const drawn = (/** @type {Element} */ element) => {
      this.element = element;
      if (isHeld) return;
      element.scrollTop = element.scrollHeight;
      this.followedTop = element.scrollTop;
    };
    // The handler of scrolling does nothing but cause a redraw.
    const props = { class: size, role: "log", "aria-live": "off", "aria-label": "Log", tabindex: 0, drawn, onscroll() {} };
    return [
      h("div.sheet.following", {},
        h("div.log", props, this.shown, !this.shown.length && aside(this.filter.text ? "No line matches yet." : "No lines yet.")),
        this.shown !== this.newest && button("Show new lines", () => this.resume(), { class: "slim" })),
      [...this.gaps].slice(-3).map(gap => aside(gap)),
    ];
  }
}

/** @param {Visit} visit @returns {(assembly: Assembly) => Content} */
export function logTab(visit) {
  const { signal, name, query } = visit;
  const filter = { text: query.get("text") ?? "", instance: query.get("instance") ?? "" };
  const log = new LiveLog(visit, 1000, filter);
  const search = debounced(signal, () => {
    rememberQuery(filter);
    log.connect();
  });
  return assembly => {
    const subjects = new Set([...Object.keys(assembly.counts), ...assembly.instances.map(each => each.instance.slice(name.length + 1))]);
    if (filter.instance) subjects.add(filter.instance);
    const options = [...subjects].map(subject => [subject, subject.replace(".", " ")]);
    return h("section", {},
      h("div.filters", {},
        field("Search", "text", { type: "search", ...bind(filter, "text", search) }),
        choice("Instance", "instance", [["", "All"], ...options], bind(filter, "instance", search)),
        button("Download", () => report(download(withQuery(path`assemblies/${name}/logs/download`, filter), `${name}.log`)))),
      log.draw("tall"),
      aside("These are the newest lines that the nodes have. ", live.parts.analytics === "none"
        ? "There is no analytics, so older ones are not kept."
        : link(withQuery("#/logs", { assembly: name, text: filter.text }), "Search the kept logs")));
  };
}
