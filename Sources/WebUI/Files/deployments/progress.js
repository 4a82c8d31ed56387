// Follows one deployment and its log. Each call waits at the gateway until there is news.

import { Problem, noAnswer, request, withQuery } from "../base/api.js";
import { h, redraw } from "../base/draw.js";
import { coloured, withoutColours } from "../parts/colours.js";
import { onNewGateway } from "./calls.js";

// The gateway answers within 20 seconds.
const patienceMilliseconds = 40000;
const pauseMilliseconds = 2000;
const shownOfBuild = 4;

export class Following {
  /** @param {AbortSignal} signal @param {string} address @param {string} [organisation] */
  constructor(signal, address, organisation) {
    /** @type {DeploymentProgress | undefined} */
    this.value = undefined;
    /** @type {Failure | undefined} */
    this.problem = undefined;
    /** The log so far, as plain text. */
    this.log = "";
    /** @type {Sketch[]} The same in its colours, with one piece for each answer. */
    this.pieces = [];
    /** @type {string[]} The last lines that a build has written. */
    this.lastOfBuild = [];
    this.lineCount = 0;
    this.signal = signal;
    this.address = address;
    this.organisation = organisation;
    this.follow();
  }

  async follow() {
    while (!this.signal.aborted && !this.value?.isComplete) {
      try {
        // A hidden tab leaves the browser's few connections to the others.
        if (!document.hidden) this.add(await onNewGateway(() => this.next()));
      } catch (error) {
        this.problem = Problem.from(error);
      }
      redraw();
      if (this.problem && !this.problem.isPassing) return;
      if (this.problem || document.hidden) await new Promise(done => setTimeout(done, pauseMilliseconds));
    }
  }

  /** @returns {Promise<DeploymentProgress>} */
  async next() {
    const limit = new AbortController();
    const end = () => limit.abort();
    const timer = setTimeout(end, patienceMilliseconds);
    this.signal.addEventListener("abort", end, { signal: limit.signal });
    try {
      const query = { organisation: this.organisation, line: this.lineCount, after: this.value?.position };
      const response = await request(withQuery(this.address, query), { signal: limit.signal, cache: "no-store" });
      return await response.json().catch(noAnswer);
    } finally {
      clearTimeout(timer);
      end();
    }
  }

  /** @param {DeploymentProgress} progress */
  add(progress) {
    const { offset, lines } = progress;
    const texts = lines.map(({ component, text }) => component ? `${component} | ${text}\n` : `${text}\n`);
    if (offset > this.lineCount) texts.unshift(`(${offset - this.lineCount} lines are left out)\n`);
    if (texts.length) this.pieces.push(h("span", {}, texts.map(text => coloured(text))));
    this.lastOfBuild = [...this.lastOfBuild, ...lines.filter(line => line.component).map(line => line.text)].slice(-shownOfBuild);
    this.log += withoutColours(texts.join(""));
    this.lineCount = offset + lines.length;
    this.value = progress;
    this.problem = undefined;
  }
}
