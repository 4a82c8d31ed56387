// Logging in by a link or a password, with a code if one is due, and setting a password.

import { Problem, change } from "../base/api.js";
import { h } from "../base/draw.js";
import { logIn, session } from "../base/session.js";
import { ask, tell } from "../parts/dialog.js";
import { Task, button, field } from "../parts/forms.js";
import { aside, head, row } from "../parts/layout.js";
import { drawProviderButton, passwordsAreOff } from "./provider.js";
import { codeField } from "./second-factor.js";

const login = new Task();
let isPasswordPutOff = false;
/**
 * The link or the password that was right, and waits for its code.
 * @type {Values | undefined}
 */
let firstProof;

/** @param {Values} credentials */
async function tryLogin(credentials) {
  try {
    const { recoveryCodesLeft } = await logIn(credentials);
    firstProof = undefined;
    if (recoveryCodesLeft !== undefined) tell(`Recovery codes left: ${recoveryCodesLeft}. You can make new ones under your account.`);
  } catch (error) {
    const { code = "" } = Problem.from(error);
    if (["credential-ended", "wrong-password"].includes(code)) firstProof = undefined;
    if (code !== "code-needed") throw error;
    firstProof = credentials;
  }
}

function giveUpLogin() {
  firstProof = undefined;
  login.problem = undefined;
}

/** Draws nothing unless a login waits for its code. */
export function drawCodeQuestion() {
  return firstProof && h("div.sheet.login", { key: "code" }, login.form(({ code }) => tryLogin({ ...firstProof, code }),
    head("Second factor"), codeField(), login.complaint(), row(button("Cancel", giveUpLogin), login.submitButton("Continue"))));
}

/**
 * Logs in by a link's token. A link works once, so the token is kept through an outage.
 * @param {string} token
 */
export async function useLink(token) {
  await login.run(() => tryLogin({ token }));
  if (login.problem?.isPassing) setTimeout(() => useLink(token), 3000);
  else if (login.problem && session.value) tell(`That link no longer works. You are still logged in as ${session.value.email}.`);
}

export function drawLogin() {
  if (passwordsAreOff()) {
    return h("div.sheet.login.stack", { key: "provider" }, head("Log in"), drawProviderButton(), login.complaint(),
      aside("Passwords are switched off. An admin can give you a link, and ", h("code", {}, "megam-gateway login-link"), " prints one."));
  }
  return h("div.sheet.login", {}, login.form(tryLogin,
    head("Log in"),
    drawProviderButton(),
    field("Email", "email", { inputmode: "email", autocomplete: "username", required: true, autofocus: true }),
    field("Password", "password", { type: "password", autocomplete: "current-password", required: true }),
    login.complaint(), login.submitButton("Log in"),
    aside("No password? An admin can give you a link, and ", h("code", {}, "megam-gateway login-link"), " prints one.")));
}

/** @param {Person} person */
export function askPassword({ email, hasPassword, hasIdentity }) {
  const fresh = { type: "password", autocomplete: "new-password", required: true, minlength: 8 };
  ask({
    title: `A password for ${email}`,
    body: () => [
      hasIdentity && !hasPassword && aside("A first password needs a login by an admin's link. After a sign-on it is refused."),
      // Password managers need the name beside the password.
      h("input", { hidden: true, autocomplete: "username", value: email }),
      hasPassword && field("Current password", "current", { type: "password", autocomplete: "current-password" },
        "Leave it empty if you have just logged in by a link."),
      field("New password", "password", fresh, `At least 8 characters.${hasPassword ? " Your other sessions end." : ""}`),
      field("New password again", "again", fresh),
    ],
    verb: "Set password",
    async submit({ current, password, again }) {
      if (password !== again) throw new Problem({ detail: "The two passwords differ." });
      await change("PUT", "session/password", { password, currentPassword: current || undefined });
      tell("Your password is set.");
    },
  });
}

/** @param {Person} person */
export function drawPasswordOffer(person) {
  const isDue = !person.hasPassword && !person.hasIdentity && !person.needsSecondFactor;
  return isDue && !isPasswordPutOff && h("div.offer.row", {}, "Your link works only once. With a password you can come back.",
    button("Set a password…", () => askPassword(person), { class: "slim" }),
      button("Later", () => isPasswordPutOff = true, { class: "slim" }));
}
