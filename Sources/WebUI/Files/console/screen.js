// The cells of a terminal, and the operations on them. It knows neither escape sequences nor the document.

/**
 * A wide character has an empty cell after it. `look` is a list of classes.
 * @typedef {{text: string, look: string}} Cell
 * @typedef {{cells: Cell[], key: number}} ScreenLine
 */

const keptLines = 2000;
const tabColumns = 8;
const combining = /[\p{Mn}\p{Me}\p{Cf}]/u;
const wide = new RegExp(String.raw`[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f`
  + String.raw`\uff01-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}\p{Emoji_Presentation}]`, "u");

/** @param {number} value @param {number} least @param {number} most */
const within = (value, least, most) => Math.max(least, Math.min(most, value));

export class Screen {
  /** @param {number} rows @param {number} columns */
  constructor(rows, columns) {
    this.rows = rows;
    this.columns = columns;
    this.row = 0;
    /** It equals `columns` after a character in the last column: the line wraps only at the next one. */
    this.column = 0;
    /** The first and the last row that scroll. */
    this.top = 0;
    this.bottom = rows - 1;
    this.look = "";
    this.blank = { text: " ", look: "" };
    this.wraps = true;
    this.inserts = false;
    this.made = 0;
    this.lines = this.blankLines(rows);
    /** @type {ScreenLine[]} */
    this.past = [];
    /** @type {ScreenLine[] | undefined} The ordinary lines, while a program such as an editor uses the alternate screen. */
    this.covered = undefined;
  }

  /** @param {number} count @returns {ScreenLine[]} */
  blankLines(count) {
    return Array.from({ length: count }, () => ({ cells: this.blanks(this.columns), key: this.made++ }));
  }

  /** @param {number} count @returns {Cell[]} */
  blanks(count) {
    return Array(count).fill(this.blank);
  }

  /** @param {number} row @param {number} column */
  moveTo(row, column) {
    this.row = within(row, 0, this.rows - 1);
    this.column = within(column, 0, this.columns - 1);
  }

  /**
   * A cursor within the scrolling rows stays within them.
   * @param {number} rows @param {number} columns
   */
  moveBy(rows, columns) {
    const row = within(this.row + rows, this.row >= this.top ? this.top : 0, this.row <= this.bottom ? this.bottom : this.rows - 1);
    this.moveTo(row, Math.min(this.column, this.columns - 1) + columns);
  }

  /** @param {number} stops Negative ones lead back. */
  tab(stops) {
    this.moveTo(this.row, ((stops > 0 ? Math.floor : Math.ceil)(this.column / tabColumns) + stops) * tabColumns);
  }

  /** @param {string} text One code point. */
  put(text) {
    const isPlain = text < "\u0300";
    if (!isPlain && combining.test(text)) return this.combine(text);
    const width = !isPlain && wide.test(text) ? 2 : 1;
    if (this.column + width > this.columns) {
      this.column = this.wraps ? 0 : this.columns - width;
      if (this.wraps) this.lineFeed();
    }
    if (this.inserts) this.shiftCells(width);
    const { cells } = this.lines[this.row];
    // Half of a wide character cannot stay.
    if (cells[this.column].text === "") cells[Math.max(0, this.column - 1)] = this.blank;
    if (cells[this.column + width]?.text === "") cells[this.column + width] = this.blank;
    cells[this.column++] = { text, look: width === 2 ? `${this.look} double` : this.look };
    if (width === 2) cells[this.column++] = { text: "", look: this.look };
  }

  /** @param {string} mark */
  combine(mark) {
    const { cells } = this.lines[this.row];
    const at = this.column - (cells[this.column - 1]?.text === "" ? 2 : 1);
    if (cells[at]?.text.length < 16) cells[at] = { ...cells[at], text: cells[at].text + mark };
  }

  lineFeed() {
    if (this.row !== this.bottom) this.row = Math.min(this.row + 1, this.rows - 1);
    else if (this.top > 0 || this.covered) this.scroll(1);
    else this.keep(this.scroll(1));
  }

  reverseLineFeed() {
    if (this.row === this.top) this.scroll(-1);
    else this.moveBy(-1, 0);
  }

  /** @param {ScreenLine[]} lines */
  keep(lines) {
    this.past.push(...lines);
    if (this.past.length > 1.1 * keptLines) this.past = this.past.slice(-keptLines);
  }

  /**
   * Moves the lines from `first` to the last scrolling one up, or down for a negative count. Returns the lines that leave.
   * @param {number} count
   */
  scroll(count, first = this.top) {
    if (first < this.top || first > this.bottom) return [];
    const moved = Math.min(Math.abs(count), this.bottom + 1 - first);
    const [from, to] = count > 0 ? [first, this.bottom + 1 - moved] : [this.bottom + 1 - moved, first];
    const gone = this.lines.splice(from, moved);
    this.lines.splice(to, 0, ...this.blankLines(moved));
    return gone;
  }

  /**
   * Inserts blanks at the cursor, or deletes cells there for a negative count.
   * @param {number} count
   */
  shiftCells(count) {
    const line = this.lines[this.row];
    const [at, blanks] = [Math.min(this.column, this.columns - 1), this.blanks(Math.min(Math.abs(count), this.columns))];
    const rest = count > 0 ? [...blanks, ...line.cells.slice(at)] : [...line.cells.slice(at - count), ...blanks];
    line.cells = [...line.cells.slice(0, at), ...rest].slice(0, this.columns);
  }

  /** @param {number} from @param {number} until */
  eraseCells(from, until) {
    this.lines[this.row].cells.fill(this.blank, from, until);
  }

  /** @param {number} from @param {number} until */
  eraseLines(from, until) {
    for (const line of this.lines.slice(from, until)) line.cells.fill(this.blank);
  }

  /** @param {boolean} isAlternate */
  useAlternate(isAlternate) {
    if (isAlternate === Boolean(this.covered)) return;
    const shown = this.covered ?? this.blankLines(this.rows);
    this.covered = isAlternate ? this.lines : undefined;
    this.lines = shown;
  }

  /** @param {number} rows @param {number} columns */
  resize(rows, columns) {
    this.columns = columns;
    const above = Math.max(0, this.row + 1 - rows);
    const left = this.lines.splice(0, above);
    if (!this.covered) this.keep(left);
    for (const lines of [this.lines, this.covered ?? []]) {
      lines.push(...this.blankLines(rows));
      lines.length = rows;
      for (const line of lines) line.cells = [...line.cells, ...this.blanks(columns)].slice(0, columns);
    }
    Object.assign(this, { rows, top: 0, bottom: rows - 1 });
    this.moveTo(this.row - above, this.column);
  }
}
