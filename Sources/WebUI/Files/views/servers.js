// Adding a person's own server by a line that they paste there, and retiring a node.

import { call, change, path } from "../base/api.js";
import { h, redraw } from "../base/draw.js";
import { nodes } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { count, when } from "../base/words.js";
import { ask, report } from "../parts/dialog.js";
import { button, checkbox, choice, field, labelled } from "../parts/forms.js";
import { aside, help, loaded, row, state } from "../parts/layout.js";

/** @param {string} name @param {{line: string, expiresAt: string}} made */
function showLine(name, { line, expiresAt }) {
  const onfocus = (/** @type {{target: HTMLTextAreaElement}} */ event) => event.target.select();
  const copying = { text: "Copy the line" };
  // A notice would be behind the dialog, so the button tells the outcome. Without HTTPS the browser has no clipboard.
  const copyLine = async () => {
    copying.text = await navigator.clipboard?.writeText(line).then(() => "Copied", () => undefined) ?? "Select the line, and copy it";
    redraw();
  };
  ask({
    title: `Add the server ${name}`,
    body: () => nodes().some(node => node.up && node.record.name === name)
      ? h("p", { role: "status" }, state("good", `${name} has joined, and takes instances.`))
      : [
        labelled("Line to paste", h("textarea", { rows: 4, readonly: true, spellcheck: "false", value: line, onfocus }),
          `Paste it into a shell on the server. It works once, until ${when(expiresAt)}. Keep it secret until then.`),
        row(button(copying.text, copyLine, { key: "copy" })),
        h("p", { role: "status" }, state("busy", `Waiting for ${name}. The line shows its steps on the server.`)),
      ],
  });
}

export function askServer() {
  ask({
    title: "Add a server",
    body: () => [
      h("p", {}, "You get a line to paste on a server with Debian 12 or 13. It installs gulpd, and joins the cluster."),
      field("Name", "name", { required: true }, "The new node's name, in small letters, digits and hyphens."),
      field("Address", "address", { placeholder: "the server finds it" }, "Its IP address at which the other nodes reach it."),
      choice("Role", "role", [["worker", "Worker: runs applications"], ["voter", "Voter: also holds the store, ingress and this page"]], {},
        "Three voters survive the loss of one. A voter has all of the cluster's keys, and so has whoever uses its line."),
      aside("The nodes must reach each other at TCP 2379, 2380, 2390 and 2391, and at UDP 2390. ",
        help("servers", "add-a-server-on-the-page", "Read more")),
    ],
    verb: "Make the line",
    async submit({ name, address, role }) {
      const order = { name: name.trim(), address: address.trim() || undefined, voter: role === "voter" || undefined };
      showLine(order.name, await call("POST", "join-lines", order));
    },
  });
}

/**
 * The store takes further voters only when it is told so. An even number would survive no more losses.
 * @param {{store?: {wanted: number}, security?: {admitted: Values}}} cluster
 */
export function drawSeats({ store, security }) {
  const eligible = nodes().filter(node => node.up && security?.admitted[node.record.name] === "voter").length;
  const seats = eligible >= 5 ? 5 : eligible >= 3 ? 3 : 1;
  const raise = () => report(change("POST", `errands/${seats === 5 ? "five" : "three"}-voters`), `The store takes ${seats} voters.`);
  return store && seats > store.wanted && h("div.need", {},
    h("div", {}, `${eligible} servers may vote, and the store has only ${count(store.wanted, "voter")}.`,
      aside(`With ${seats} it survives the loss of ${count((seats - 1) / 2, "server")}.`)),
    button(`Raise it to ${seats} voters`, raise));
}

/** @param {string} name @param {Retiring} retiring */
function drawRetiring(name, { stage, instances, staying }) {
  /** @type {Values} */
  const words = {
    draining: `${count(instances.length, "instance")} must still leave.`, "deleting-volumes": "It deletes the volumes that were removed.",
    "leaving-store": "It is leaving the store.", "awaiting-agent": "Its gulpd is of an earlier release. Stop or upgrade it.",
    retired: `${name} is retired.`,
  };
  return [
    h("p", { role: "status" }, state(stage === "retired" ? "good" : "busy", words[stage] ?? stage)),
    staying.map(each => aside(`${each.instance} stays: ${each.reason}`)),
    stage !== "retired" && aside("Keep this dialog open. If you close it, the node stays drained, and Retire goes on from there."),
  ];
}

/** @param {string} name */
export function askRetirement(name) {
  ask({
    title: `Retire ${name}?`,
    body: () => [
      h("p", {}, "Its instances move to other nodes, and it leaves the cluster permanently. Nothing on its disk is deleted."),
      checkbox("Leave unused volumes behind on its disk", "abandon"),
    ],
    verb: "Retire",
    isDangerous: true,
    async submit({ abandon }) {
      const [address, order] = [path`nodes/${name}/retire`, { abandonVolumes: Boolean(abandon) }];
      /** @type {Retiring} */
      let last = await change("POST", address, order);
      const life = new AbortController();
      // Each call takes the retirement one step further.
      const advance = async () => last = last.stage === "retired" ? last : await call("POST", address, order);
      /** @type {Loaded<Retiring>} */
      const retiring = new Resource(life.signal, advance, 2);
      ask({ title: `Retire ${name}`, life, body: () => loaded(retiring, "the retirement", value => drawRetiring(name, value)) });
    },
  });
}
