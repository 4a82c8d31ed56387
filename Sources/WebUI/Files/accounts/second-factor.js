// Setting up a second factor, its recovery codes, and removing it.

import { call, change, path, save } from "../base/api.js";
import { h } from "../base/draw.js";
import { logOut, session } from "../base/session.js";
import { ask, confirmLoss, report, tell } from "../parts/dialog.js";
import { button, field, labelled } from "../parts/forms.js";
import { aside, empty, head, row, section } from "../parts/layout.js";

const own = "session/second-factor";
/**
 * They are shown in place of the view, because a change of the session closes any dialog.
 * @type {{email: string, codes: string[]} | undefined}
 */
let unsaved;

export function codeField(hint = "From your authenticator app, or a recovery code.") {
  const created = (/** @type {HTMLElement} */ input) => input.focus();
  return field("Code", "code", { autocomplete: "one-time-code", required: true, created }, hint);
}

/** @param {string[]} rows With 1 for a dark module. */
function drawQRCode(rows) {
  const squares = rows.flatMap((line, y) => [...line].map((module, x) => module === "1" ? `M${x} ${y}h1v1h-1z` : ""));
  const size = rows.length + 8;
  return h("svg.qr", { viewBox: `-4 -4 ${size} ${size}`, role: "img", "aria-label": "QR code" }, h("path", { d: squares.join("") }));
}

/** @param {string} email @param {string} address @param {string} code */
async function fetchRecoveryCodes(email, address, code) {
  unsaved = { email, codes: (await change("POST", address, { code })).codes };
}

/** @param {Person} person */
async function setUp({ email }) {
  const { secret, qrCode } = await call("POST", own);
  ask({
    title: "Set up a second factor",
    body: () => [
      drawQRCode(qrCode),
      labelled("Secret", h("textarea", { name: "secret", rows: 2, value: secret, readonly: true }),
        "Scan the QR code with an authenticator app, or type this into it."),
      codeField("The app shows it. Your other sessions end."),
    ],
    verb: "Switch on",
    submit: ({ code }) => fetchRecoveryCodes(email, `${own}/confirm`, code),
  });
}

/** @param {Person} person */
const setUpButton = person => button("Set up a second factor…", () => report(setUp(person)), { class: "slim" });

/** @param {Person} person */
function askNewCodes({ email }) {
  ask({
    title: "Replace your recovery codes",
    body: () => codeField(),
    verb: "Replace",
    submit: ({ code }) => fetchRecoveryCodes(email, `${own}/recovery-codes`, code),
  });
}

function askRemoval() {
  ask({
    title: "Remove your second factor?",
    body: () => codeField(),
    verb: "Remove",
    isDangerous: true,
    async submit({ code }) {
      await change("POST", `${own}/remove`, { code });
      tell("Your second factor is removed.");
    },
  });
}

/** @param {Person} person */
function askReset({ email }) {
  confirmLoss("Reset the second factor of", email, "Their sessions end. Make sure that it is really this person who asks.",
    () => change("DELETE", path`people/${email}/second-factor`));
}

/**
 * Draws nothing unless the person must do something before they go on.
 * @param {Person} person
 */
export function drawSecondFactorStep(person) {
  if (unsaved?.email === person.email) {
    const text = `${unsaved.codes.join("\n")}\n`;
    const close = () => {
      unsaved = undefined;
      session.refresh();
    };
    return h("div.sheet.login.stack", { key: "recovery" }, head("Recovery codes"),
      h("p", {}, "Each stands in for your app once. Keep them apart from your password; they are not shown again."), h("pre", {}, text),
      row(button("Download", () => save(new Blob([text]), "megam-recovery-codes.txt")),
        button("I have saved them", close, { class: "main" })));
  }
  return person.needsSecondFactor && h("div.sheet.login.stack", { key: "required" }, head("A second factor is required"),
    h("p", {}, "You need an authenticator app, such as one on your phone."),
    row(setUpButton(person), button("Log out", () => report(logOut()), { class: "slim" })));
}

/** @param {Person} person @param {boolean} isOwn */
export function drawSecondFactor(person, isOwn) {
  if (!person.hasSecondFactor) return section("Second factor", empty("No second factor."), isOwn && setUpButton(person));
  const slim = { class: "slim" };
  return section("Second factor", aside("A login asks for the code of an authenticator app."), isOwn
    ? row(button("New recovery codes…", () => askNewCodes(person), slim), button("Remove second factor…", askRemoval, slim))
    : button("Reset second factor…", () => askReset(person), slim));
}
