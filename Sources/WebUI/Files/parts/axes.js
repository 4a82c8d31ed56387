// The ticks of a graph's axes, at round values and round times.

import { clock, day } from "../base/words.js";

const mostSteps = 4;
const daySeconds = 86400;
const stepSeconds = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200, daySeconds, 2 * daySeconds];

/**
 * Returns ticks that enclose a range. Bytes are round in powers of two.
 * @param {number} lowest @param {number} highest @param {string} metric
 */
export function valueTicks(lowest, highest, metric) {
  const isBytes = /^(memory$|disk-|network-)/.test(metric);
  const isWhole = isBytes || metric === "restarts" || metric === "healthy";
  const least = Math.max((highest - lowest || 1) / mostSteps, isWhole ? 1 : 0);
  const unit = 10 ** Math.floor(Math.log10(least));
  const step = isBytes ? 2 ** Math.ceil(Math.log2(least)) : unit * ([1, 2, 5].find(factor => factor * unit >= least) ?? 10);
  const first = Math.floor(lowest / step);
  const steps = Math.max(1, Math.ceil(highest / step) - first);
  return Array.from({ length: steps + 1 }, (_, index) => (first + index) * step);
}

/**
 * Returns at most four ticks between two times. They are round in the reader's zone.
 * @param {number} from @param {number} until
 */
export function timeTicks(from, until) {
  const seconds = stepSeconds.find(each => each * mostSteps > (until - from) / 1000) ?? 7 * daySeconds;
  const [step, offset] = [seconds * 1000, new Date(until).getTimezoneOffset() * 60000];
  const ticks = [];
  for (let time = Math.ceil((from - offset) / step) * step + offset; time <= until; time += step) {
    // Noon names the right day also across a change of the clocks.
    ticks.push({ time, label: seconds >= daySeconds ? day(time + daySeconds * 500) : clock(time).slice(0, seconds < 60 ? 8 : 5) });
  }
  return ticks;
}
