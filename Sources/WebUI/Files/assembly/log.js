// The live log of an assembly, from its agents.

import { rememberQuery } from "../base/address.js";
import { download, path, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { live, rowOf } from "../base/live.js";
import { follow } from "../base/stream.js";
import { clock, count, shortName } from "../base/words.js";
import { report } from "../parts/dialog.js";
import { bind, button, checkbox, choice, debounced, field } from "../parts/forms.js";
import { aside, because, link } from "../parts/layout.js";
import { lineText } from "../parts/lines.js";
import { currentRuns, isEarlier, probeTest } from "./runs.js";

/** @typedef {{line: Line, key: number, isProbe?: boolean, sketches: Sketch[]}} Received A line has a sketch as current, and one as old. */

// Hidden lines must not crowd out the others, so a log that hides some reads and keeps more.
const reserve = 5;

/** The reader's choice holds for all logs until the page is loaded again. */
const hides = { probes: false, earlier: false };

/** Follows the newest lines. It stands still while the reader has scrolled up or selected text. */
export class LiveLog {
  /** @param {Visit} visit @param {number} capacity @param {Values} filter */
  constructor({ signal, name }, capacity, filter = {}) {
    this.name = name;
    this.capacity = capacity;
    this.filter = filter;
    /** @type {Received[]} */
    this.newest = [];
    this.shown = this.newest;
    /** @type {{lines?: Received[], assembly?: Assembly, content: Sketch[], hidden: number}} */
    this.described = { content: [], hidden: 0 };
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

  get kept() {
    return this.capacity * (hides.probes || hides.earlier ? reserve : 1);
  }

  /** Starts again with the present filter. */
  connect() {
    this.connection.abort();
    this.connection = new AbortController();
    this.shown = this.newest = [];
    this.resume();
    const tail = Math.ceil(this.kept / (this.filter.instance ? 1 : Math.ceil((rowOf(this.name)?.instances || 1) / 4)));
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

  /** @param {Received[]} earlier @param {Line[]} lines */
  append(earlier, lines) {
    this.newest = earlier.concat(lines.slice(-this.kept).map(line => ({ line, key: this.received++, sketches: [] }))).slice(-this.kept);
  }

  /** @param {Received} received @param {boolean} isOld */
  sketch({ line, key, sketches }, isOld) {
    return sketches[Number(isOld)] ?? (sketches[Number(isOld)] = h("div.line", { key, class: isOld && "old" },
      h("time.quiet", { title: line.time }, clock(line.time)), " ",
      h("b", { title: `on ${line.node}` }, shortName(line.instance), isOld && " (old)"), lineText(line, [this.filter.text])));
  }

  /**
   * Describes the shown lines, with a rule where an instance's current run follows an earlier one.
   * @param {Assembly} assembly
   */
  describe(assembly) {
    const [runs, isProbe] = [currentRuns(assembly, this.shown.map(each => each.line)), probeTest(assembly)];
    const [hadOld, hadNew, content] = [new Set(), new Set(), /** @type {Sketch[]} */ ([])];
    let hidden = 0;
    for (const each of this.shown) {
      const { instance } = each.line;
      const [isOld, run] = [isEarlier(each.line, runs), runs.get(instance)];
      if (hides.probes) each.isProbe = each.isProbe ?? isProbe(each.line);
      if (each.isProbe || hides.earlier && isOld) {
        hidden++;
        continue;
      }
      if (run && !isOld && hadOld.has(instance) && !hadNew.has(instance)) {
        const { node, revision } = run.place;
        content.push(h("div.rule", { key: `run ${instance}` }, `${shortName(instance)}: a new run of revision ${revision} on ${node}`));
      }
      (isOld ? hadOld : hadNew).add(instance);
      content.push(this.sketch(each, isOld));
    }
    return { lines: this.shown, assembly, content: content.slice(-this.capacity), hidden };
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

  /** @param {Assembly} assembly */
  draw(assembly, size = "") {
    const { isHeld } = this;
    if (!isHeld) this.shown = this.newest;
    if (!isHeld && (this.described.lines !== this.shown || this.described.assembly !== assembly)) this.described = this.describe(assembly);
    const { content, hidden } = this.described;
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
        h("div.log", props, content, !content.length && aside(this.filter.text || hidden ? "No line matches yet." : "No lines yet.")),
        this.shown !== this.newest && button("Show new lines", () => this.resume(), { class: "slim" })),
      hidden > 0 && aside(`${count(hidden, "line is", "lines are")} hidden.`),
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
  /** @param {string} label @param {keyof hides} kind */
  const hider = (label, kind) => checkbox(label, kind, {
    checked: hides[kind],
    onchange(/** @type {{target: HTMLInputElement}} */ { target }) {
      hides[kind] = target.checked;
      log.connect();
    },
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
      h("div.row.choices.small", {}, hider("Hide health probes", "probes"), hider("Hide old runs", "earlier")),
      log.draw(assembly, "tall"),
      aside("These are the newest lines that the nodes have. ", live.parts.analytics === "none"
        ? "There is no analytics, so older ones are not kept."
        : link(withQuery("#/logs", { assembly: name, text: filter.text }), "Search the kept logs")));
  };
}
