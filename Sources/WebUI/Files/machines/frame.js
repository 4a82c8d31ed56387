// The pieces that the views of machines, pools and clouds share. All of them are for admins.

import { h } from "../base/draw.js";
import { head, tabs } from "../parts/layout.js";

const links = [["#/machines", "Machines"], ["#/pools", "Pools"], ["#/clouds", "Clouds"], ["#/clusters", "Clusters"]];

/** Machines come and go within seconds, and the stream of the overview does not report them. */
export const refreshSeconds = 3;

/** @param {string} current @param {Content[]} buttons */
export function machinesTop(current, ...buttons) {
  return [head(links.find(([href]) => href === current)?.[1] ?? "", "", buttons), tabs("Machines", links, current, "minor")];
}

/** @param {Values} values */
export const pairs = values => Object.entries(values).map(pair => pair.join("="));

/** @param {string} text @param {string} separator */
export const items = (text, separator = ",") => text.split(separator).map(item => item.trim()).filter(Boolean);

/**
 * Reads NAME=VALUE items. An item without a value gets an empty one, which the gateway judges.
 * @param {string[]} texts @returns {Values}
 */
export const readPairs = texts => Object.fromEntries(texts.map(text => text.split("=")).map(([name, ...rest]) => [name, rest.join("=")]));

/** @param {string[]} [lines] */
export const consoleOutput = (lines = []) => lines.length > 0 && h("pre.console", {}, lines.join("\n"));
