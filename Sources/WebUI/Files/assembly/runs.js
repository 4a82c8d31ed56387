// Tells the lines of health probes from others, and those of an instance's current run from those of earlier ones.

// A container may write its first lines before its node sees it run.
const startSlackMilliseconds = 5000;

/**
 * Returns a test for the lines that a server writes about a probe. Few servers log the user agent, so the path counts too.
 * @param {Assembly} assembly @returns {(line: Line) => boolean}
 */
export function probeTest({ specification }) {
  const patterns = new Map(specification.components.flatMap(({ name, health }) => {
    const path = health?.kind === "http" && health.path?.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
    return path ? [[name, new RegExp(String.raw`(GET"?\s+"?|\b(path|url|uri)"?[=:] ?"?)${path}(?=$|[\s",])`)]] : [];
  }));
  return ({ instance, stream, text }) =>
    stream !== "agent" && (text.includes("gulp-health") || Boolean(patterns.get(instance.split(".")[1])?.test(text)));
}

/**
 * Returns the current run of each instance, and the time after which the lines of its node are its own.
 * @param {Assembly} assembly @param {Line[]} lines The agent's line at the end of the run before gives the exact time.
 */
export function currentRuns({ instances }, lines) {
  /** @type {Map<string, {place: Instance, start: number, after: number}>} */
  const runs = new Map();
  // While a replacement stands beside an instance, the one that was assigned later is current.
  for (const place of [...instances].sort((a, b) => (a.token ?? 0) - (b.token ?? 0))) {
    if (!place.report?.startedAt) continue;
    const start = Date.parse(place.report.startedAt);
    const end = Date.parse(place.report.lastEnd?.time ?? "");
    runs.set(place.instance, { place, start, after: Math.max(start - startSlackMilliseconds, end < start ? end : 0) });
  }
  for (const line of lines) {
    const run = line.stream === "agent" && !line.unfinished && runs.get(line.instance);
    if (run && line.node === run.place.node && Date.parse(line.time) < run.start) run.after = Math.max(run.after, Date.parse(line.time));
  }
  return runs;
}

/**
 * The lines of an instance without a reported run count as current.
 * @param {Line} line @param {ReturnType<typeof currentRuns>} runs
 */
export function isEarlier({ instance, node, time }, runs) {
  const run = runs.get(instance);
  return run !== undefined && (node !== run.place.node || Date.parse(time) <= run.after);
}
