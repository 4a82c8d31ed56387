// The colours that programs choose for a terminal (SGR of ECMA-48). They become classes, and the text stays text.

import { h } from "../base/draw.js";

// eslint-disable-next-line no-control-regex
const terminalCode = /\u001b\[([0-9;:?]*)([A-Za-z])/g;
/** @type {Record<number, string>} */
const styles = { 1: "bold", 2: "faint", 3: "italic", 4: "underlined", 7: "inverse", 8: "concealed", 9: "struck" };

/** @param {string} text */
export const withoutColours = text => text.replace(terminalCode, "");

/**
 * Returns the nearest of the eight colours for the parameters after 38 or 48, and takes them from the list.
 * @param {number[]} codes
 */
function nearestColour(codes) {
  const isIndexed = codes.shift() === 5;
  const [index = 0, ...rest] = codes.splice(0, isIndexed ? 1 : 3);
  if (isIndexed && (index < 16 || index > 231)) return index < 16 ? index % 8 : index < 244 ? 0 : 7;
  const parts = isIndexed ? [36, 6, 1].map(unit => 51 * (Math.floor((index - 16) / unit) % 6)) : [index, ...rest];
  const half = Math.max(64, ...parts) / 2;
  return parts.reduce((colour, part, bit) => colour + (part > half ? 1 << bit : 0), 0);
}

/**
 * Returns the classes of the text that follows some codes.
 * @param {Values} before @param {number[]} codes
 */
export function nextPen(before, codes) {
  let pen = { ...before };
  for (let code = codes.shift(); code !== undefined; code = codes.shift()) {
    const [tens, digit] = [Math.floor(code / 10), code % 10];
    const layer = tens === 3 || tens === 9 ? "ink" : tens === 4 || tens === 10 ? "paper" : "";
    if (code === 0) pen = {};
    else if (layer) pen[layer] = digit === 9 ? "" : `${layer}${digit === 8 ? nearestColour(codes) : digit}`;
    else if (code === 22) pen.bold = pen.faint = "";
    else if (tens <= 2 && styles[digit]) pen[styles[digit]] = tens ? "" : styles[digit];
  }
  return pen;
}

/**
 * Draws a log's text in its colours. Backgrounds and concealment are left out, so that a program cannot hide a line.
 * @param {string} text @param {(piece: string) => Content} draw @returns {Content}
 */
export function coloured(text, draw = piece => piece) {
  const parts = text.split(terminalCode);
  /** @type {Values} */
  let pen = {};
  /** @type {Content[]} */
  const pieces = [];
  for (let index = 0; index < parts.length; index += 3) {
    const look = [pen.ink, pen.bold].filter(Boolean).join(" ");
    if (parts[index]) pieces.push(look ? h("span.tinted", { class: look }, draw(parts[index])) : draw(parts[index]));
    if (parts[index + 2] === "m") pen = nextPen(pen, parts[index + 1].split(";").map(code => parseInt(code) || 0));
  }
  return pieces;
}
