// A command that runs on a node. Its output is one stream, and its input goes by calls, one at a time.

import { Problem, call, path } from "../base/api.js";
import { redraw } from "../base/draw.js";
import { read } from "../base/stream.js";
import { Terminal, terminalType } from "./terminal.js";

const pieceBytes = 16 << 10;
const mostWaitingBytes = 1 << 20;

export class Command {
  /**
   * Starts it. A broken stream ends the command, and nothing starts it again.
   * @param {string} assembly @param {{instance: string, command: string[], oneOff: boolean}} order
   * @param {{rows: number, columns: number}} size
   */
  constructor(assembly, order, size) {
    this.address = path`assemblies/${assembly}/commands`;
    this.terminal = new Terminal(size.rows, size.columns, text => this.type(text));
    this.connection = new AbortController();
    /** @type {{id: string, instance: string, node: string} | undefined} */
    this.started = undefined;
    /** @type {{tone: string, text: string} | undefined} */
    this.outcome = undefined;
    /** @type {number[]} */
    this.waiting = [];
    this.isResized = false;
    this.isSending = false;
    this.follow({ ...order, input: true, terminal: { ...size, type: terminalType } });
  }

  /** @param {object} order */
  async follow(order) {
    const decoder = new TextDecoder();
    const event = (/** @type {string} */ name, /** @type {any} */ content) => {
      if (name === "started") this.started = content;
      if (name === "stdout" || name === "stderr") {
        this.terminal.print(decoder.decode(Uint8Array.from(atob(content.data), byte => byte.charCodeAt(0)), { stream: true }));
      }
      if (name === "exit") this.end(content.code ? "bad" : "idle", content.reason ?? `It ended with exit code ${content.code}.`);
      this.send();
    };
    const options = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(order) };
    const problem = await read(this.address, this.connection, { opened() {}, event }, options).catch(Problem.from);
    this.end("bad", problem?.status ? problem.message : "The connection broke, and that ended the command.");
  }

  /**
   * Closes the stream, which kills a command that still runs. The first outcome holds.
   * @param {string} tone @param {string} text
   */
  end(tone = "idle", text = "You have ended it.") {
    this.outcome = this.outcome ?? { tone, text };
    this.connection.abort();
    redraw();
  }

  /** @param {string} text */
  type(text) {
    if (this.waiting.length < mostWaitingBytes) for (const byte of new TextEncoder().encode(text)) this.waiting.push(byte);
    this.send();
  }

  /** @param {{rows: number, columns: number}} size */
  resize({ rows, columns }) {
    const { screen } = this.terminal;
    if (this.outcome || rows === screen.rows && columns === screen.columns) return;
    screen.resize(rows, columns);
    this.isResized = true;
    this.send();
    redraw();
  }

  async send() {
    if (this.isSending || !this.started) return;
    this.isSending = true;
    try {
      while (!this.outcome && (this.waiting.length || this.isResized)) {
        const { rows, columns } = this.terminal.screen;
        const [piece, terminal] = [this.waiting.slice(0, pieceBytes), this.isResized ? { rows, columns } : undefined];
        this.isResized = false;
        const data = piece.length ? btoa(String.fromCharCode(...piece)) : undefined;
        const { taken } = await call("POST", `${this.address}/input`, { id: this.started.id, data, terminal });
        if (taken) this.waiting.splice(0, piece.length);
        else await new Promise(resolve => setTimeout(resolve, 100));
      }
    } catch (error) {
      // After a 404 the stream brings the exit code. After any other failure nobody knows which keys have arrived.
      const { status, message } = Problem.from(error);
      if (status === 404) this.waiting = [];
      else this.end("bad", `The input did not arrive, so the command was ended. ${message}`);
    }
    this.isSending = false;
  }
}
