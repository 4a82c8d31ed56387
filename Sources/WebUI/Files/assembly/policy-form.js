// The form of one policy. It writes the same text that a person could write, and the gateway judges that.

import { h } from "../base/draw.js";
import { bind, button, checkbox, choice, field } from "../parts/forms.js";
import { aside, row } from "../parts/layout.js";

/** @typedef {"scaling" | "healing" | "placement"} Kind */

const metrics = ["cpu", "memory", "route-requests", "route-latency", "route-errors", "network-in", "network-out"];
const rules = [["spread", "Spread evenly"], ["apart", "Keep apart"], ["together", "Keep together"]];

/** @param {number} [milliseconds] */
function duration(milliseconds) {
  if (milliseconds === undefined) return "";
  if (milliseconds % 1000) return `${milliseconds}ms`;
  return milliseconds % 60000 || !milliseconds ? `${milliseconds / 1000}s` : `${milliseconds / 60000}m`;
}

/** @param {string} value */
const scalar = value => /^\w[\w.%/-]*$/.test(value) && value.toLowerCase() !== "null" ? value : JSON.stringify(value);

/** @param {Values} values @param {string[]} names */
const given = (values, names) => names.filter(name => values[name]?.trim()).map(name => `${name}: ${scalar(values[name].trim())}`);

export class PolicyForm {
  /** @param {Assembly} assembly @param {Kind | Policy} start A kind for a new policy. @param {() => unknown} changed */
  constructor({ counts, specification: { policies = [], components } }, start, changed) {
    const policy = typeof start === "string" ? undefined : start;
    const { scale, heal, place } = policy ?? {};
    this.kind = typeof start === "string" ? start : scale ? "scaling" : heal ? "healing" : "placement";
    this.isNew = !policy;
    this.changed = changed;
    this.all = Object.keys(counts);
    const [largest] = components.filter(each => !each.isJob).map(each => each.name).sort((a, b) => counts[b] - counts[a]);
    this.components = new Set(policy?.components ?? [largest ?? this.all[0]]);
    // A new policy must not replace one of the same name.
    this.taken = policies.map(each => each.name);
    let name = policy?.name ?? this.kind;
    for (let number = 2; !policy && this.taken.includes(name); number++) name = `${this.kind}-${number}`;
    const target = scale?.metric === "memory" && !scale.isPercent && scale.target && scale.target % 2 ** 20 === 0
      ? `${scale.target / 2 ** 20}MiB` : `${scale?.target ?? ""}${scale?.isPercent ? "%" : ""}`;
    /** @type {Values} */
    this.values = {
      name, metric: scale ? scale.metric ?? "" : "cpu", target: scale ? target : "0.5",
      minimum: `${scale?.minimum ?? 1}`, maximum: `${scale?.maximum ?? Math.max(4, 2 * (counts[largest] ?? 0))}`,
      window: duration(scale?.windowMilliseconds), grace: duration(scale?.graceMilliseconds),
      "up-cooldown": duration(scale?.upCooldownMilliseconds), "down-cooldown": duration(scale?.downCooldownMilliseconds),
      after: duration(heal?.afterMilliseconds ?? 10000), restarts: `${heal?.restarts ?? 2}`, replacements: `${heal?.replacements ?? 1}`,
      brake: `${heal?.brakePercent ?? 50}%`, rule: place?.kind ?? "spread", by: place?.by ?? "node",
    };
    /** @type {Values[]} */
    this.schedules = (scale?.schedules ?? []).map(({ from, until, days = [], timeZone = "", minimum, maximum = "" }, key) =>
      ({ key: `${key}`, from, until, days: days.join(", "), "time-zone": timeZone, minimum: `${minimum}`, maximum: `${maximum}` }));
  }

  /** The reason why the form cannot be sent, for the mistakes that the gateway would accept. */
  get mistake() {
    if (!this.components.size) return "Choose at least one component.";
    const name = this.values.name.trim();
    return this.isNew && this.taken.includes(name) ? `There is a policy ${name} already. Choose another name.` : undefined;
  }

  get text() {
    const { values, kind } = this;
    const spans = this.schedules.map(span => {
      const days = span.days.split(/[\s,]+/).filter(Boolean).map(scalar);
      const fields = given(span, ["from", "until", "time-zone", "minimum", "maximum"]);
      return `  - {${[...fields, ...days.length ? [`days: [${days.join(", ")}]`] : []].join(", ")}}`;
    });
    const measured = values.metric.trim() ? ["metric", "target", "window", "up-cooldown", "down-cooldown", "grace"] : [];
    const fields = kind === "healing" ? given(values, ["after", "restarts", "replacements", "brake"])
      : [...given(values, ["minimum", "maximum", ...measured]), ...spans.length ? ["schedules:", ...spans] : []];
    const rule = kind === "placement" ? [`${values.rule}: ${scalar(values.by.trim())}`]
      : [kind === "healing" ? "heal:" : "scale:", ...fields.map(line => `  ${line}`)];
    const lines = [`components: [${[...this.components].join(", ")}]`, ...rule];
    return `policies:\n  ${scalar(values.name.trim())}:\n${lines.map(line => `    ${line}\n`).join("")}`;
  }

  /** @param {string} label @param {string} name @param {Record<string, unknown>} props @param {Content} [hint] */
  field(label, name, props = {}, hint, values = this.values) {
    return field(label, name, { ...props, ...bind(values, name, this.changed) }, hint);
  }

  drawSchedules() {
    const update = (/** @type {Values[]} */ schedules) => {
      this.schedules = schedules;
      this.changed();
    };
    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    const fresh = { from: "08:00", until: "18:00", days: "", "time-zone": zone, minimum: "2", maximum: "" };
    const count = { type: "number", min: 0 };
    return [
      this.schedules.map((span, index) => h("fieldset.stack", { key: span.key }, h("legend", {}, `Schedule ${index + 1}`),
        h("div.fields", {},
          this.field("From", "from", { required: true }, "", span), this.field("Until", "until", { required: true }, "", span),
          this.field("Only on days", "days", { placeholder: "mon, tue" }, "", span),
          this.field("Time zone", "time-zone", { placeholder: "UTC" }, "", span),
          this.field("At least", "minimum", { ...count, required: true }, "", span), this.field("At most", "maximum", count, "", span)),
        row(button(`Remove schedule ${index + 1}`, () => update(this.schedules.filter(each => each !== span)), { class: "slim" })))),
      row(button("Add a schedule", () => update([...this.schedules, { ...fresh, key: `${Math.random()}` }]), { class: "slim" }),
        aside("Other bounds for a time of day")),
    ];
  }

  drawScaling() {
    const isMeasured = this.values.metric.trim() !== "";
    const count = { type: "number", min: 0, required: true };
    return [
      h("div.halves", {},
        this.field("Metric", "metric", { list: "metrics" }, "Without one, only bounds and schedules apply."),
        isMeasured && this.field("Target", "target", { required: true }, "The mean of one instance: 0.5, 60% or 256MiB.")),
      h("datalist", { id: "metrics" }, metrics.map(value => h("option", { value }))),
      h("div.halves", {}, this.field("Minimum", "minimum", count), this.field("Maximum", "maximum", count)),
      isMeasured && h("details", {}, h("summary", {}, "Timing"), h("div.stack", {}, h("div.halves", {},
        this.field("Average over", "window", { placeholder: "30s" }), this.field("Ignore after a start", "grace", { placeholder: "15s" }),
        this.field("Pause between steps up", "up-cooldown", { placeholder: "30s" }),
        this.field("Pause before a step down", "down-cooldown", { placeholder: "5m" })))),
      this.drawSchedules(),
    ];
  }

  draw() {
    const toggle = (/** @type {string} */ name) => {
      if (!this.components.delete(name)) this.components.add(name);
      this.changed();
    };
    const steps = { type: "number", min: 0, max: 100 };
    return [
      this.isNew && this.field("Name", "name", { required: true }),
      this.all.length > 1 && h("fieldset.row", {}, h("legend", {}, "Components"),
        this.all.map(name => checkbox(name, `component:${name}`, { checked: this.components.has(name), onchange: () => toggle(name) }))),
      this.kind === "scaling" && this.drawScaling(),
      this.kind === "healing" && h("div.halves", {},
        this.field("After", "after", {}, "How long it must fail before each step."),
        this.field("Restarts", "restarts", steps, "These come first."),
        this.field("Replacements", "replacements", steps, "Then it moves to another node."),
        this.field("Brake", "brake", {}, "Heals nothing while more than this share fails.")),
      this.kind === "placement" && h("div.halves", {},
        choice("Rule", "rule", rules, bind(this.values, "rule", this.changed)),
        this.field("By", "by", { required: true }, "node, zone or label:NAME")),
    ];
  }
}
