// The channels that hear of incidents. The gateway never sends their URLs or secrets.

import { change, getList, path, withQuery } from "../base/api.js";
import { Resource } from "../base/resource.js";
import { isAdmin, may } from "../base/session.js";
import { ago, count } from "../base/words.js";
import { ask, confirmLoss, report, reveal, tell } from "../parts/dialog.js";
import { bind, button, choice, field, rowButton } from "../parts/forms.js";
import { aside, loaded, section, state, table } from "../parts/layout.js";

const sent = "A test message is on its way. The list shows how it went.";

/** @type {Values} */
const urlHints = {
  mail: "Such as smtp://mail.example.com:587, or smtps:// for port 465.",
  slack: "The URL of an incoming webhook.",
  ntfy: "With the topic, such as https://ntfy.example.com/alerts.",
  webhook: "It gets JSON, signed as Standard Webhooks says.",
  heartbeat: "An outside monitor's URL. It is called each minute while the cluster works.",
};

/** @param {string[]} organisations */
export function askChannel(organisations) {
  const chosen = { kind: "mail" };
  const secret = { type: "password", autocomplete: "new-password" };
  const owners = [...isAdmin() ? [["", "Everything (the admins' channel)"]] : [], ...organisations];
  ask({
    title: "Add a channel",
    body: () => [
      choice("Kind", "kind", Object.keys(urlHints).filter(kind => kind !== "heartbeat" || isAdmin()), bind(chosen, "kind")),
      field("URL", "url", { required: true }, urlHints[chosen.kind]),
      chosen.kind === "mail" && [
        field("Recipients", "to", { required: true }, "With commas between."), field("Login", "login"), field("Password", "secret", secret),
        field("Sender", "from", {}, "The login, if you leave it empty."),
      ],
      chosen.kind === "ntfy" && field("Access token", "secret", secret, "If the topic needs one."),
      chosen.kind !== "heartbeat" && owners.length > 1 && choice("Hears of", "organisation", owners),
      field("Name", "name", { placeholder: chosen.kind }),
    ],
    verb: "Add",
    async submit({ to, ...values }) {
      const given = Object.fromEntries(Object.entries(values).filter(([, value]) => value));
      const added = await change("POST", "channels", { ...given, to: to ? [to] : undefined, page: location.origin });
      if (added.secret) reveal("The webhook's signing secret", added.secret, "Give it to the receiver, and then send a test.");
      else tell(sent);
    },
  });
}

/** @param {List<Channel>} list */
function channelTable({ items }) {
  const address = (/** @type {Channel} */ { name, organisation }, action = "") =>
    withQuery(path`channels/${name}` + action, { organisation });
  const remove = (/** @type {Channel} */ each) =>
    confirmLoss("Remove", `the channel ${each.name}`, "The messages that wait for it are deleted.", () => change("DELETE", address(each)));
  return table(items, each => `${each.organisation} ${each.name}`, {
    "Channel.roomy": each => [each.name, aside(`${each.kind} to ${each.to?.join(", ") ?? each.host}`)],
    "Hears of.wide": each =>
      each.everySeconds ? `– (every ${each.everySeconds} s)` : each.organisation ?? (each.clusterOnly ? "the cluster" : "everything"),
    Deliveries: ({ status, waiting }) => [
      status.failure ? state("bad", status.failure)
        : status.deliveredAt ? state("good", `Last message ${ago(status.deliveredAt)}`) : state("idle", "None yet"),
      waiting > 0 && aside(`${count(waiting, "message")} waiting`),
      status.dropped > 0 && aside(`${count(status.dropped, "message")} given up`),
    ],
    ".actions": each => (each.organisation ? may("operator", each.organisation) : isAdmin()) && [
      rowButton("Test", each.name, () => report(change("POST", address(each, "/test")), sent)),
      rowButton("Remove…", each.name, () => remove(each)),
    ],
  }, "No channels, so nobody is told of an incident.");
}

/** @param {Visit} visit @returns {Draw} */
export function channelSection({ signal }) {
  /** @type {Loaded<List<Channel>>} */
  const channels = new Resource(signal, () => getList("channels"), 3);
  /** @type {Loaded<List<Organisation>>} */
  const organisations = new Resource(signal, () => getList("organisations"), 0);
  const add = () => askChannel((organisations.value?.items ?? []).map(each => each.name).filter(name => may("operator", name)));
  return () => section("Channels", loaded(channels, "the channels", channelTable),
    may("operator") && button("Add a channel…", add, { class: "slim" }));
}
