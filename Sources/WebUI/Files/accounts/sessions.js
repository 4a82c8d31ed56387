// A person's sessions, and the approval of a terminal's login.

import { change, getList, path, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { Resource } from "../base/resource.js";
import { session } from "../base/session.js";
import { ago, when } from "../base/words.js";
import { confirmLoss, report } from "../parts/dialog.js";
import { Task, button, field, rowButton } from "../parts/forms.js";
import { aside, head, loaded, section, table, warning } from "../parts/layout.js";

/** @type {Values} */
const ways = { password: "by a password", link: "by a link", machine: "by a link from a machine", provider: "by the provider" };

/** @param {AbortSignal} signal @param {string} email Empty for the reader's own sessions. @returns {Draw} */
export function sessionTable(signal, email) {
  /** @type {Loaded<List<ListedSession>>} */
  const sessions = new Resource(signal, () => getList("sessions", { email }));
  const endAll = () => confirmLoss("End", email ? `the sessions of ${email}` : "your other sessions", "Unused links end too. Keys stay.",
    () => change("DELETE", withQuery("sessions", { email })));
  return () => section("Sessions", loaded(sessions, "the sessions", ({ items }) => table(items, each => each.id, {
    Login: each => [`${ago(each.createdAt)} ${ways[each.way ?? ""] ?? ""}`, aside([each.address, each.client].filter(Boolean).join(" · "))],
    "Ends.wide": each => when(each.expiresAt),
    ".actions": ({ id, isCurrent }) => isCurrent ? "this one"
      : rowButton("End", `session ${id}`, () => report(change("DELETE", path`sessions/${id}`), "The session has ended.")),
  }, "No sessions.")), button("End all…", endAll, { class: "slim" }));
}

/** @returns {Draw} */
export function approvalView() {
  const approval = new Task();
  let isDone = false;
  const approve = async (/** @type {Values} */ { code }) => {
    await change("POST", "session/approvals", { code });
    isDone = true;
  };
  return () => h("div.sheet.login", {}, isDone
    ? [head("Approved"), h("p", {}, "Go back to your terminal.")]
    : approval.form(approve, head("Log a terminal in"),
      warning(`The terminal gets all rights of ${session.value?.email}. Never enter a code that somebody has sent you.`),
      field("Code", "code", { required: true }, "As your own megam login shows it."),
      approval.complaint(), approval.submitButton("Approve")));
}
