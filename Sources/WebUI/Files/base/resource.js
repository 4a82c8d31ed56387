import { Problem, calls } from "./api.js";
import { redraw } from "./draw.js";

/**
 * An answer of the gateway that is kept fresh until a signal fires. Through an outage it keeps its value and tries again.
 * @template T
 */
export class Resource {
  /** @param {AbortSignal} signal @param {() => Promise<T>} load @param {number} everySeconds With 0, the first answer is final. */
  constructor(signal, load, everySeconds = 30) {
    /** @type {T | undefined} */
    this.value = undefined;
    /** @type {Failure | undefined} */
    this.problem = undefined;
    this.signal = signal;
    this.load = load;
    this.everySeconds = everySeconds;
    this.isLoading = false;
    this.isOutdated = false;
    this.timer = 0;
    if (everySeconds) calls.addEventListener("changed", () => this.refresh(), { signal });
    document.addEventListener("visibilitychange", () => this.isOutdated && this.refresh(), { signal });
    this.refresh();
  }

  /** Loads again. Only one call runs at a time, so an old answer never replaces a newer one. */
  async refresh() {
    this.isOutdated = true;
    if (this.isLoading || this.signal.aborted || document.hidden) return;
    clearTimeout(this.timer);
    this.isOutdated = false;
    this.isLoading = true;
    try {
      this.value = await this.load();
      this.problem = undefined;
    } catch (error) {
      this.problem = Problem.from(error);
      if (!this.problem.isPassing) this.value = undefined;
    }
    this.isLoading = false;
    redraw();
    const seconds = this.isOutdated ? 0.1 : this.problem?.isPassing ? 2 : this.everySeconds;
    if (seconds) this.timer = setTimeout(() => this.refresh(), seconds * 1000);
  }
}
