// The gateway's sentences are written for megam too. The page has buttons, so it folds their commands away.

import { h } from "../base/draw.js";

const longestSentence = 2000;
const command = /\b(?:megam|gulpctl) [a-z]|(?:^|[\s(])--[a-z]/;

/**
 * Splits a sentence's clauses into those for the page, and those that name a command or a flag.
 * @param {string} text @param {boolean} beginsWithFact The first clause then stays, whatever it names.
 */
export function clausesOf(text, beginsWithFact = true) {
  // A semicolon within parentheses ends no clause.
  const clauses = text.slice(0, longestSentence).split(/; (?![^(]*\))/);
  const isCommand = (/** @type {string} */ clause, /** @type {number} */ index) => (index > 0 || !beginsWithFact) && command.test(clause);
  const words = clauses.filter((clause, index) => !isCommand(clause, index)).join("; ") + text.slice(longestSentence);
  return { words, commands: clauses.filter(isCommand).join("; ") };
}

/** @param {string} commands */
export const foldedCommands = commands =>
  commands && h("details.commands", {}, h("summary", {}, "On the command line"), h("div.small", {}, commands));

/** @param {string} text @returns {Content} */
export function sentence(text) {
  const { words, commands } = clausesOf(text);
  return [words, foldedCommands(commands)];
}
