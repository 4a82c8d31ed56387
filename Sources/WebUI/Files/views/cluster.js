// The cluster at a glance: its status, its nodes, and the image in which it builds.

import { change, get, newToken } from "../base/api.js";
import { h } from "../base/draw.js";
import { nodes } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { isAdmin } from "../base/session.js";
import { ago, count } from "../base/words.js";
import { DirectChange } from "../deployments/direct.js";
import { clusterStatus, clusterTroubles, drawStatus } from "../incidents/status.js";
import { ask, tell } from "../parts/dialog.js";
import { button } from "../parts/forms.js";
import { head, link, loaded, nodeLink, section, table } from "../parts/layout.js";
import { withOverview } from "../parts/outages.js";
import { drawTroubles } from "../parts/troubles.js";
import { nodesInBrief } from "./nodes.js";

const shownNodes = 8;

function askRenewal() {
  const [life, build, attempt] = [new AbortController(), new DirectChange(), newToken()];
  ask({
    title: "Renew the builder?",
    life,
    body: () => [h("p", {}, "A node makes its image again, from Debian's present packages. That takes some minutes."), build.draw()],
    verb: "Renew",
    async submit() {
      await build.afterBuilds(() => change("POST", "builder/renew", { attempt }), life.signal);
      tell("The builder is renewed.");
    },
  });
}

/** @param {AbortSignal} signal @returns {Draw} */
function builderSection(signal) {
  /** @type {Loaded<{images: {architecture: string, node: string, made: string}[]}>} */
  const builder = new Resource(signal, () => get("builder"), 60);
  return () => section("Builder", loaded(builder, "the builder", ({ images }) => table(images, each => each.architecture, {
    Architecture: each => each.architecture, Made: each => [ago(each.made), " on ", nodeLink(each.node)],
  }, "The first build makes the builder's image.")), button("Renew the builder…", askRenewal, { class: "slim" }));
}

/** @param {Visit} visit @returns {Draw} */
export function clusterView({ signal }) {
  const status = clusterStatus(signal);
  const drawBuilder = isAdmin() && builderSection(signal);
  return () => [
    head("Cluster"),
    drawTroubles(clusterTroubles()),
    loaded(status, "the status", drawStatus),
    withOverview("the nodes", () => section(count(nodes().length, "node"), nodesInBrief(shownNodes), link("#/nodes", "All nodes"))),
    drawBuilder && drawBuilder(),
  ];
}
