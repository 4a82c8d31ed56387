// A launch or an update without a stored deployment, for the sources and clusters that cannot have one.

import { Problem } from "../base/api.js";
import { h, redraw } from "../base/draw.js";
import { aside, warning } from "../parts/layout.js";
import { lastLinesOf } from "../parts/lines.js";
import { isUnknownRoute } from "./calls.js";

const mostBuildLines = 5000;

/**
 * Whether a refused deployment may work as a plain launch or update.
 * @param {Failure} problem
 */
export function needsDirectWay(problem) {
  return isUnknownRoute(problem) || problem.code === "upgrade-needed" || problem.code === "too-large" && problem.subject === "deployment";
}

export class DirectChange {
  /** @param {string} [refusal] The reason for which a deployment was refused. */
  constructor(refusal) {
    this.refusal = refusal;
    /** The latest news of an image's build. */
    this.progress = "";
    /** @type {string[]} The log of the last builds. It stays after a failure. */
    this.log = [];
  }

  /**
   * Repeats a launch or an update while an image is built for it. After the signal the build goes on, but nothing is launched.
   * @param {() => Promise<any>} send @param {AbortSignal} signal
   */
  async afterBuilds(send, signal) {
    /** @type {Map<string, number>} The number of lines that were seen, by attempt. Successive answers overlap. */
    const seen = new Map();
    this.log = [];
    for (;;) {
      try {
        return await send();
      } catch (error) {
        this.progress = "";
        const { code, subject, message, builds } = Problem.from(error);
        if (code !== "timeout" || subject !== "component" || signal.aborted) throw error;
        for (const { component, attempt, offset, lines } of builds ?? []) {
          const count = seen.get(attempt) ?? 0;
          const added = offset > count ? [`(${offset - count} lines are left out)`, ...lines] : lines.slice(count - offset);
          this.log = [...this.log, ...added.map(line => `${component} | ${line}`)].slice(-mostBuildLines);
          seen.set(attempt, Math.max(count, offset + lines.length));
        }
        this.progress = builds?.map(({ component, node }) => `building ${component} on ${node}`).join(", ") ?? message;
        redraw();
      }
    }
  }

  draw() {
    const { refusal, progress, log } = this;
    return [
      refusal && warning(["This goes without a stored deployment. Check its plan.", aside(refusal)]),
      progress && h("p.need.busy", { role: "status" }, h("span", {}, progress, aside("Stay here until it ends."))),
      log.length > 0 && h("div.log.latest", { role: "region", "aria-label": "Build log", tabindex: 0 }, lastLinesOf(log)),
    ];
  }
}
