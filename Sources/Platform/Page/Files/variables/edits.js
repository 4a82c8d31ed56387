// Turns a change of a variable into an update of the assembly's kept file, so that the file stays the source of its revision.

import { Problem } from "../base/api.js";
import { isShared, keysAt, withEntry, withoutEntry, writtenAt } from "./yaml.js";

/**
 * Without a component, it is about the variables that all components share.
 * @typedef {{component: string, variable: string}} Subject
 * @typedef {{text: string, inputs?: Values}} Edit
 */

/**
 * Returns the keys that lead to a component's variables, to its secrets, and to the shared variables.
 * @param {string} text @param {string} component
 */
function placesOf(text, component) {
  const top = keysAt(text, []);
  if (top.includes("components")) {
    return { own: ["components", component, "env"], secrets: ["components", component, "secrets"], shared: ["env"], isCompose: false };
  }
  if (!top.includes("services")) throw new Problem({ detail: "A TOSCA template sets its variables by inputs. Change them with Update." });
  const service = keysAt(text, ["services"]).find(name => name.toLowerCase().replace(/[_.]/g, "-") === component) ?? component;
  const own = ["services", service, "environment"];
  return { own, secrets: ["services", service, "x-megam", "secrets"], shared: ["x-megam", "env"], isCompose: true };
}

/** @param {string} text @param {Subject} subject @param {string} value @param {Values} inputs Those of the revision. @returns {Edit} */
export function setVariable(text, { component, variable }, value, inputs) {
  const { own, shared, isCompose } = placesOf(text, component);
  const keys = component ? own : shared;
  // A value that the file takes from an input stays an input, and so a secret one stays hidden.
  const [, input] = /^\$\{?([\w-]+)(?::?[-?][^}]*)?\}?$/.exec(writtenAt(text, keys, variable) ?? "") ?? [];
  if (input && Object.hasOwn(inputs, input)) {
    // The input would also change the components that share this entry by an anchor. Only a secret is worth that.
    if (inputs[input].includes("(secret)") || !isShared(text, keys, variable)) return { text, inputs: { [input]: value } };
  }
  return { text: withEntry(text, keys, variable, isCompose ? value.split("$").join("$$") : value) };
}

/** @param {string} text @param {Subject} subject @param {string} secret @returns {Edit} */
export const bindSecret = (text, { component, variable }, secret) =>
  ({ text: withEntry(text, placesOf(text, component).secrets, variable, { secret }) });

/** @param {string} text @param {Subject} subject @returns {Edit} */
export function removeVariable(text, { component, variable }) {
  const { own, secrets, shared } = placesOf(text, component);
  const keys = [own, secrets, shared].find(each => keysAt(text, each).includes(variable));
  if (!keys) throw new Problem({ detail: `${variable} comes from another file. Remove it there, and update the assembly.` });
  return { text: withoutEntry(text, keys, variable, keys === shared ? 0 : 2) };
}
