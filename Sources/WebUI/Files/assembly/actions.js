// The buttons of an assembly, and their questions.

import { assemblyLink } from "../base/address.js";
import { Problem, change, get, getList, path, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { activityOf, nodes } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { may } from "../base/session.js";
import { shortName } from "../base/words.js";
import { commitLabel } from "../git/words.js";
import { drawChanges, lostHosts } from "../parts/changes.js";
import { ask, report, tell } from "../parts/dialog.js";
import { button, checkbox, choice, field } from "../parts/forms.js";
import { aside, loaded, section, warning } from "../parts/layout.js";

/**
 * A change with this ETag fails unless the assembly is still the one that the person saw.
 * @param {{launch: number, revision: number}} assembly
 */
export const versionOf = ({ launch, revision }) => `"${launch}.${revision}"`;

/** @param {Summary} assembly */
export const mayChange = assembly => may("operator", assembly.organisation) && assembly.wanted?.state !== "destroyed";

/** @param {Assembly} assembly @param {string} action @param {object} [body] */
export const order = (assembly, action, body) => change("POST", path`assemblies/${assembly.name}/${action}`, body, versionOf(assembly));

/** @param {Assembly} assembly */
export function actionButtons(assembly) {
  const { name, rollbackTo, canCancel } = assembly;
  const isStopped = assembly.wanted?.state === "stopped";
  const start = () => report(order(assembly, "start"), `${name} is starting.`);
  // Only the cluster changes a trial copy.
  if (assembly.copyOf) return mayChange(assembly) && [button("Destroy…", () => askDestroy(assembly), { class: "danger" })];
  return mayChange(assembly) && [
    h("a.button.main", { href: assemblyLink(name, "update") }, "Update…"),
    canCancel && button("Cancel update", () => report(order(assembly, "cancel"), "The update is cancelled.")),
    !canCancel && rollbackTo && button("Roll back…", () => askRollback(assembly, rollbackTo), { key: "back" }),
    !isStopped && !canCancel && restartable(assembly).length > 0 && button("Restart…", () => askRestart(assembly)),
    assembly.specification.components.some(each => !each.schedule) && button("Scale…", () => askScale(assembly)),
    !isStopped && assembly.instances.some(each => each.state === "failed") && button("Try again", start),
    button(isStopped ? "Start" : "Stop…", isStopped ? start : () => askStop(assembly), { key: "power" }),
    button("Destroy…", () => askDestroy(assembly), { class: "danger" }),
  ];
}

/** @param {Assembly} assembly */
function askStop(assembly) {
  ask({
    title: `Stop ${assembly.name}?`,
    body: () => h("p", {}, "All its instances end. Their data and logs stay, and Start brings them back."),
    verb: "Stop",
    submit: async () => tell(`${assembly.name} is stopping.`, await order(assembly, "stop")),
  });
}

/** @param {Assembly} assembly */
function restartable({ name, specification, instances }) {
  const lasting = instances.filter(each => each.state !== "completed").map(each => each.instance);
  const services = specification.components.filter(each => !each.isJob).map(each => each.name);
  return services.filter(component => lasting.some(id => id.startsWith(`${name}.${component}.`)));
}

/** @param {Assembly} assembly */
function askRestart(assembly) {
  const names = restartable(assembly);
  ask({
    title: `Restart ${assembly.name}?`,
    body: () => [
      h("p", {}, "The instances are replaced in turn, by the rules of an update. The new runs read their secrets again."),
      names.length > 1 && choice("Component", "component", [["", "All"], ...names]),
    ],
    verb: "Restart",
    submit: async ({ component }) =>
      tell(`${component || assembly.name} is restarting.`, await order(assembly, "restart", component ? { components: [component] } : {})),
  });
}

/** @param {string} label @param {Revision} [revision] */
const drawCode = (label, revision) => h("div", {}, h("span.quiet", {}, `${label}: `), revision?.commit
  ? [h("b", {}, revision.commit.subject), aside(commitLabel(revision.commit), revision.commit.author && ` · ${revision.commit.author}`)]
  : "an upload");

/** @param {Assembly} assembly @param {number} to */
export function askRollback(assembly, to) {
  const { name, organisation } = assembly;
  const life = new AbortController();
  /** @type {Loaded<[{revision: number, changes: Change[], warnings: string[]}, List<Revision>]>} */
  const preview = new Resource(life.signal,
    () => Promise.all([get(path`assemblies/${name}/rollback-preview`, { to }), getList(path`assemblies/${name}/history`)]), 0);
  ask({
    title: `Roll ${name} back to revision ${to}?`,
    life,
    body: () => [
      loaded(preview, "the difference", ([{ revision, changes, warnings }, { items }]) => {
        const [now, then] = [revision, to].map(number => items.find(each => each.revision === number));
        const code = now?.commit?.id !== then?.commit?.id && [drawCode("Now", now), drawCode("Afterwards", then)];
        return [
          lostHosts(changes).map(host => warning(`${host} stops answering, because revision ${to} has no route for it.`)),
          warnings.map(warning),
          section("What changes",
            changes.length || code ? h("div.sheet.padded", {}, drawChanges(changes, code)) : aside("Nothing differs.")),
        ];
      }),
      aside("Variables and routes go back too. Volumes and stored secrets stay as they are.",
        activityOf(name, organisation)?.repository && " The next push is deployed as usual."),
    ],
    verb: "Roll back",
    async submit() {
      const answer = await order(assembly, "rollback", { to });
      tell(answer.changed ? `${assembly.name} rolls back to revision ${to}.` : `Revision ${to} equals the current one.`, answer);
    },
  });
}

/** @param {Assembly} assembly */
function askScale(assembly) {
  // A scheduled job counts 0 between its runs, and to send that back would pause it.
  const scheduled = assembly.specification.components.filter(each => each.schedule).map(each => each.name);
  ask({
    title: `Scale ${assembly.name}`,
    body: () => [Object.entries(assembly.counts).filter(([name]) => !scheduled.includes(name)).map(([name, value]) => {
      const policy = assembly.specification.policies?.find(each => each.scale && each.components.includes(name));
      const props = { type: "number", min: 0, max: 1000, required: true, value, disabled: Boolean(policy) };
      return field(name, `count:${name}`, props, policy && `The policy ${policy.name} chooses this count.`);
    }), aside("With 0 a component has no instance. Its volumes stay.")],
    verb: "Scale",
    async submit(values) {
      const counts = Object.entries(values).map(([name, value]) => [name.split(":")[1], Number(value)]);
      if (counts.length) tell("The counts are set.", await order(assembly, "scale", { counts: Object.fromEntries(counts) }));
    },
  });
}

/** @param {Assembly} assembly */
function askDestroy(assembly) {
  const { name } = assembly;
  const life = new AbortController();
  let volumes = false;
  /** @type {Loaded<{deletes: string[], keeps: string[], usedBy?: string[]}>[]} */
  const previews = [false, true].map(volumes =>
    new Resource(life.signal, () => get(path`assemblies/${name}/destroy-preview`, { volumes })));
  /** @param {string} title @param {string[]} items */
  const list = (title, items) => items.length > 0 && section(title, h("ul", {}, items.map(item => h("li", {}, item))));
  ask({
    title: `Destroy ${name}?`,
    life,
    body: () => [
      loaded(previews[Number(volumes)], "what it deletes",
        ({ deletes, keeps, usedBy }) => [list("This deletes", deletes), list("This keeps", keeps),
          usedBy && [list("It is still used by", usedBy), checkbox("Destroy it anyway", "evenIfUsed", { required: true })]]),
      checkbox("Also delete its volumes and queues", "volumes", { onchange: () => volumes = !volumes }),
      volumes && field(`Type ${name} to confirm`, "confirmation", { required: true }),
    ],
    verb: "Destroy",
    isDangerous: true,
    async submit({ confirmation, evenIfUsed }) {
      if (volumes && confirmation !== name) throw new Problem({ detail: `Type ${name} to delete its data permanently.` });
      const query = { volumes, evenIfUsed: evenIfUsed ? true : undefined };
      await change("DELETE", withQuery(path`assemblies/${name}`, query), undefined, versionOf(assembly));
      tell(`${name} is being destroyed.`);
      location.hash = "#/";
    },
  });
}

/** @param {{instance: string, node?: string}} place @param {boolean} hasVolumes */
export function askMove({ instance, node }, hasVolumes) {
  const others = nodes().filter(each => each.up && !each.drain && each.record.name !== node).map(each => each.record.name);
  ask({
    title: `Move ${shortName(instance)}`,
    body: () => [
      choice("To", "to", [["", "The best node"], ...others]),
      hasVolumes && [
        h("p", {}, "Its volumes stay on their node, unless you copy them. The instance is stopped during the copy."),
        checkbox("Copy its volumes", "withData"),
        checkbox("Start it with empty volumes", "withoutData"),
      ],
    ],
    verb: "Move",
    async submit({ to, withData, withoutData }) {
      const body = { to: to || undefined, withData: withData ? true : undefined, withoutData: Boolean(withoutData) };
      tell(`${shortName(instance)} is moving.`, await change("POST", path`instances/${instance}/move`, body));
    },
  });
}
