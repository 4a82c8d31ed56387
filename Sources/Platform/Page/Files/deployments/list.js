// The lists of deployments: all of them, those of an assembly, and the ones that are under way.

import { getList } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf, watched } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { ago, plain, who } from "../base/words.js";
import { button } from "../parts/forms.js";
import { aside, link, loaded, row, table } from "../parts/layout.js";
import { historyHead } from "../views/history.js";
import { deploymentLink, onNewGateway } from "./calls.js";
import { drawState, sourceOf, timeTaken } from "./words.js";

const pageSize = 50;

/** @param {Deployment} deployment */
const titleOf = ({ assembly, number }) => `${assembly} ${number}`;

/** @param {AbortSignal} signal @param {string} [assembly] @returns {Draw} */
function deploymentTable(signal, assembly) {
  let wanted = pageSize;
  /** @type {Loaded<List<Deployment>>} */
  const list = new Resource(signal, () => onNewGateway(() => getList("deployments", { assembly }, wanted)), 5);
  const more = () => {
    wanted += pageSize;
    list.refresh();
  };
  return () => loaded(list, "the deployments", ({ items, next }) => [
    table(items, deploymentLink, {
      "Deployment.roomy": each => [link(deploymentLink(each), titleOf(each)), aside(sourceOf(each))],
      State: each => [drawState(each), each.reason && h("div.quiet.small.brief", {}, plain(each.reason.text, each.assembly))],
      "Revision.number.wide": each => each.revision,
      "By.wide": each => [who(each), aside(ago(each.time))],
      "Took.number.wide": timeTaken,
    }, "No deployments yet."),
    next && row(button("Older deployments", more)),
  ]);
}

/** @param {Visit} visit @returns {Draw} */
export function deploymentsView({ signal }) {
  const drawTable = deploymentTable(signal);
  return () => [historyHead("#/deployments"), h("section", {}, drawTable())];
}

/** @param {Visit} visit */
export const deploymentsTab = ({ signal, name }) => deploymentTable(signal, name);

/**
 * Shows the deployments that are under way, and each assembly's newest if that has failed.
 * @param {AbortSignal} signal @param {string} [assembly] @returns {Draw}
 */
export function deploymentNews(signal, assembly) {
  const load = () => getList("deployments", { assembly }, pageSize);
  /** @type {Loaded<List<Deployment>>} */
  const list = assembly ? watched(signal, assembly, load, 3) : new Resource(signal, load, 10);
  return () => {
    const items = list.value?.items ?? [];
    // The overview has an incident for a failed rollout, and lists neither previews nor assemblies that are gone.
    const matters = (/** @type {Deployment} */ each) => assembly || !each.revision && !each.source.preview && rowOf(each.assembly);
    const isNewest = (/** @type {Deployment} */ each) => items.find(other => other.assembly === each.assembly) === each;
    const shown = items.filter(each => !each.endedAt || each.state === "failed" && isNewest(each) && matters(each));
    return shown.length > 0 && h("section.needs", { "aria-label": "Deployments" }, shown.map(each =>
      h("div.need", { key: deploymentLink(each), class: each.endedAt ? "bad" : "busy" },
        h("div", {}, link(deploymentLink(each), `Deployment ${each.number} of ${each.assembly}`), " · ", drawState(each),
          aside(each.reason ? plain(each.reason.text.split("\n")[0], each.assembly) : `${sourceOf(each)}, by ${who(each)}`)))));
  };
}
