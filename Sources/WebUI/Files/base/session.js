// The person who is logged in, and their rights. The gateway enforces them; the page only leaves out useless buttons.

import { Problem, call, calls, get, keepToken } from "./api.js";
import { Resource } from "./resource.js";

export const roles = ["viewer", "operator", "owner"];

/**
 * The value is null while nobody is logged in.
 * @type {Loaded<Person | null>}
 */
export const session = new Resource(new AbortController().signal, async () => {
  try {
    const { person, needsSecondFactor } = await get("session");
    return { ...person, needsSecondFactor };
  } catch (error) {
    if (Problem.from(error).status === 401) return null;
    throw error;
  }
}, 60);

calls.addEventListener("unauthorized", () => session.refresh());

/** @param {Values} credentials A link's token, or email and password; perhaps with a code. */
export async function logIn(credentials) {
  const answer = await call("POST", "session", credentials);
  keepToken(answer);
  await session.refresh();
  return answer;
}

export async function logOut() {
  await call("DELETE", "session");
  keepToken();
  await session.refresh();
}

export const isAdmin = () => session.value?.admin ?? false;

/** @param {"operator" | "owner"} role @param {string} [organisation] Without one, any organisation counts. */
export function may(role, organisation) {
  const own = session.value?.organisations ?? [];
  return isAdmin() || own.some(each => each.name === (organisation ?? each.name) && roles.indexOf(each.role) >= roles.indexOf(role));
}
