// Figures, times and names as a person would say them.

const clockFormat = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const dayFormat = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium" });
const numberFormat = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/** @param {number} value */
export const figure = value => numberFormat.format(value);

/** @param {number} number @param {string} one */
export const count = (number, one, many = `${one}s`) => `${number} ${number === 1 ? one : many}`;

/** @param {number} value */
export function bytes(value) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${figure(value / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/**
 * Gives a value of the feedback its unit.
 * @param {string} metric @param {number} [value]
 */
export function measure(metric, value) {
  if (value === undefined) return "–";
  if (metric === "cpu") return `${figure(Math.round(value * 1000) / 10)} %`;
  if (metric === "memory") return bytes(value);
  if (metric === "route-latency") return `${figure(value)} ms`;
  if (metric === "route-requests" || metric === "route-errors") return `${figure(value)}/s`;
  return /^(disk-(read|write)|network-(in|out))$/.test(metric) ? `${bytes(value)}/s` : figure(value);
}

/** @param {string | number} time */
export const clock = time => clockFormat.format(new Date(time));

/** @param {string | number} time */
export function day(time) {
  const text = dayFormat.format(new Date(time));
  return text === dayFormat.format() ? "today" : text.replace(` ${new Date().getFullYear()}`, "");
}

/** @param {string | number} time */
export const when = time => `${day(time)} ${clock(time).slice(0, 5)}`;

/** @param {number} milliseconds */
export function span(milliseconds) {
  const seconds = Math.max(0, Math.round(milliseconds / 100) / 10);
  return seconds < 120 ? `${figure(seconds)} s` : seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${figure(seconds / 3600)} h`;
}

/** @param {string} time */
export function ago(time) {
  const minutes = Math.floor((Date.now() - Date.parse(time)) / 60000);
  if (minutes < 1) return "just now";
  if (minutes < 60) return `${minutes} min ago`;
  return minutes < 1440 ? `${Math.floor(minutes / 60)} h ago` : `${count(Math.floor(minutes / 1440), "day")} ago`;
}

/**
 * Turns "shop.web.0" into "web 0".
 * @param {string} instance
 */
export const shortName = instance => instance.split(".").slice(1).join(" ");

/** @param {string} instance */
export const assemblyOf = instance => instance.split(".")[0];

/** @param {{by?: string, verified?: boolean}} deed */
export const who = ({ by, verified }) => !by ? "somebody" : verified ? by : `${by} (not verified)`;

/**
 * Shows the times in a text as local times, and the instances of one assembly by their short names.
 * @param {string} text
 */
export function plain(text, assembly = "") {
  return text
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, time => Number.isNaN(Date.parse(time)) ? time : when(time))
    .replace(/(?<![\w-])[a-z0-9-]+\.[a-z0-9-]+\.\d+/g, id => assemblyOf(id) === assembly ? shortName(id) : id);
}

/** @type {Values} */
const stateWords = {
  initializing: "being placed", initialized: "starting", bootstrapped: "starting", preerror: "cannot start", posterror: "failing",
  destroying: "being destroyed",
};

/** @param {Summary} assembly */
export function condition({ state }) {
  if (!state) return "accepted";
  if (state.cause?.kind === "waits-for-machine") return "waits for a machine";
  return state.rollout && state.state === "running" ? "updating" : stateWords[state.state] ?? state.state;
}

/** @param {Row} row */
export const instanceWords = ({ running, instances, completed = 0 }) => `${running} of ${count(instances - completed, "instance")}`;
