// Reads a program's output as the terminal type "xterm" describes it (ECMA-48), and changes a screen.
// Other sequences have no effect, so a program can reach neither the title nor the clipboard, and can make no link.

import { nextPen } from "../parts/colours.js";
import { Screen } from "./screen.js";

export const terminalType = "xterm";

/* eslint-disable no-control-regex */
const controlSequence = /\x1b\[([<-?]?)([0-;]{0,200})([ -/]{0,4})([@-~])/;
const controlString = /\x1b[\]PX^_][^\x07\x1b]{0,8000}(?:\x07|\x1b\\)/;
const escapeSequence = /\x1b([ -/]{1,4}[0-~]|[0-OQ-WYZ\\`-~])/;
const sequence = new RegExp([controlSequence, controlString, escapeSequence].map(form => form.source).join("|"), "y");
const beginning = /\x1b(?:\[[ -?]{0,205}|[\]PX^_][^\x07\x1b]{0,8000}\x1b?|[ -/]{0,4})$/y;
/* eslint-enable no-control-regex */
const lineDrawing = new Map([..."`afgjklmnqtuvwxyz{|}~"].map((letter, index) => [letter, "◆▒°±┘┐┌└┼─├┤┴┬│≤≥π≠£·"[index]]));

export class Terminal {
  /** @param {number} rows @param {number} columns @param {(text: string) => void} answer Takes the replies to a program's questions. */
  constructor(rows, columns, answer) {
    this.screen = new Screen(rows, columns);
    this.answer = answer;
    /** The beginning of a sequence whose rest has not arrived. */
    this.pending = "";
    this.last = " ";
    /** @type {Values} */
    this.pen = {};
    this.saved = { row: 0, column: 0, pen: this.pen };
    this.drawsLines = false;
    this.showsCursor = true;
    this.hasApplicationKeys = false;
    this.bracketsPaste = false;
  }

  /** @param {string} output */
  print(output) {
    const text = this.pending + output;
    this.pending = "";
    for (let at = 0; at < text.length;) {
      sequence.lastIndex = beginning.lastIndex = at;
      const match = text[at] === "\x1b" ? sequence.exec(text) : null;
      const read = match?.[0] ?? String.fromCodePoint(text.codePointAt(at) ?? 0);
      if (match?.[5]) this.escape(match[5]);
      else if (match?.[4] && !match[3]) this.control(match[1] + match[4], match[2]);
      else if (read === "\x1b" && beginning.test(text)) return void (this.pending = text.slice(at));
      else if (!match) this.character(read);
      at += read.length;
    }
  }

  /** @param {string} text */
  character(text) {
    const { screen } = this;
    if (text === "\r") screen.column = 0;
    else if ("\n\v\f".includes(text)) screen.lineFeed();
    else if (text === "\b") screen.moveBy(0, -1);
    else if (text === "\t") screen.tab(1);
    else if (text >= " " && (text < "\x7f" || text > "\x9f")) screen.put(this.last = this.drawsLines && lineDrawing.get(text) || text);
  }

  /** @param {string} name */
  escape(name) {
    const { screen, saved } = this;
    if (name === "7") this.saved = { row: screen.row, column: screen.column, pen: this.pen };
    if (name === "8") {
      screen.moveTo(saved.row, saved.column);
      this.usePen(saved.pen);
    }
    if (name === "E") screen.column = 0;
    if (name === "D" || name === "E") screen.lineFeed();
    if (name === "M") screen.reverseLineFeed();
    if (name[0] === "(") this.drawsLines = name === "(0";
    if (name === "c") Object.assign(this, new Terminal(screen.rows, screen.columns, this.answer));
  }

  /** @param {string} name @param {string} parameters */
  control(name, parameters) {
    const { screen } = this;
    const { row, rows, columns } = screen;
    const column = Math.min(screen.column, columns - 1);
    const codes = parameters.split(";").map(each => Math.min(9999, parseInt(each) || 0));
    const [first, second] = codes;
    const count = first || 1;
    switch (name) {
      case "A": return screen.moveBy(-count, 0);
      case "B": return screen.moveBy(count, 0);
      case "C": return screen.moveBy(0, count);
      case "D": return screen.moveBy(0, -count);
      case "E": return screen.moveBy(count, -columns);
      case "F": return screen.moveBy(-count, -columns);
      case "G": case "`": return screen.moveTo(row, count - 1);
      case "d": return screen.moveTo(count - 1, column);
      case "H": case "f": return screen.moveTo(count - 1, (second || 1) - 1);
      case "I": return screen.tab(count);
      case "Z": return screen.tab(-count);
      case "J":
        if (first === 3) return void (screen.past = []);
        screen.eraseLines(first ? 0 : row + 1, first === 1 ? row : rows);
        // falls through
      case "K": return screen.eraseCells(first ? 0 : screen.column, first === 1 ? column + 1 : columns);
      case "X": return screen.eraseCells(column, column + count);
      case "@": return screen.shiftCells(count);
      case "P": return screen.shiftCells(-count);
      case "L": case "M":
        screen.column = 0;
        return screen.scroll(name === "L" ? -count : count, row);
      case "S": return screen.scroll(count);
      case "T": return screen.scroll(-count);
      case "b": return Array.from({ length: Math.min(count, columns) }, () => screen.put(this.last));
      case "r":
        if (count >= Math.min(second || rows, rows)) return undefined;
        Object.assign(screen, { top: count - 1, bottom: Math.min(second || rows, rows) - 1 });
        return screen.moveTo(0, 0);
      case "s": return this.escape("7");
      case "u": return this.escape("8");
      case "h": case "l": return first === 4 && (screen.inserts = name === "h");
      case "?h": case "?l": return codes.forEach(mode => this.setMode(mode, name === "?h"));
      case "m": return this.setLook(codes);
      // Replies have only numbers, so that output cannot type a command.
      case "n": return first === 6 && this.answer(`\x1b[${row + 1};${column + 1}R`);
      case "c": return this.answer("\x1b[?1;2c");
    }
  }

  /** @param {number} mode @param {boolean} isOn */
  setMode(mode, isOn) {
    if (mode === 1) this.hasApplicationKeys = isOn;
    if (mode === 7) this.screen.wraps = isOn;
    if (mode === 25) this.showsCursor = isOn;
    if (mode === 2004) this.bracketsPaste = isOn;
    if ([47, 1047, 1049].includes(mode)) this.screen.useAlternate(isOn);
    if (mode === 1049) this.escape(isOn ? "7" : "8");
  }

  /** @param {number[]} codes */
  setLook(codes) {
    this.usePen(nextPen(this.pen, codes));
  }

  /** @param {Values} pen */
  usePen(pen) {
    this.pen = pen;
    this.screen.look = Object.values(pen).filter(Boolean).join(" ");
    this.screen.blank = { text: " ", look: pen.paper ?? "" };
  }
}
