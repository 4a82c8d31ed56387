// Server-sent events, read by fetch: EventSource can neither send a token nor tell why it failed.

import { Problem, noAnswer, request } from "./api.js";
import { redraw } from "./draw.js";

/** @typedef {{opened: () => void, event: (name: string, data: any) => void, ended: (problem?: Failure) => void}} Listener */

// The gateway sends a heartbeat each 15 s.
const silenceMilliseconds = 35000;

/**
 * Follows a stream until the signal fires, and connects again whenever it ends.
 * A hidden tab gives its connection up, because all tabs share six connections to a host.
 * @param {string} address @param {AbortSignal} signal @param {Listener} listener
 */
export async function follow(address, signal, listener) {
  let connection = new AbortController();
  let wake = () => {};
  const interrupt = () => {
    connection.abort("unwanted");
    wake();
  };
  document.addEventListener("visibilitychange", interrupt, { signal });
  signal.addEventListener("abort", interrupt);
  for (let pause = 250; !signal.aborted;) {
    if (!document.hidden) {
      connection = new AbortController();
      const began = performance.now();
      const problem = await read(address, connection, listener).catch(Problem.from);
      if (connection.signal.reason === "unwanted") continue;
      connection.abort();
      listener.ended(problem);
      redraw();
      pause = performance.now() - began > 5000 ? 250 : Math.min(2 * pause, 2500);
    }
    // The random part keeps a thousand pages from coming back at once.
    await new Promise(resolve => {
      wake = () => resolve(undefined);
      if (!document.hidden) setTimeout(wake, pause * (1 + Math.random()));
    });
  }
}

/**
 * Reads one connection to its end.
 * @param {string} address @param {AbortController} connection @param {Omit<Listener, "ended">} listener @param {RequestInit} options
 */
export async function read(address, connection, listener, options = {}) {
  /** @template T @param {Promise<T>} promise */
  const inTime = promise => {
    const timer = setTimeout(() => connection.abort(), silenceMilliseconds);
    return promise.finally(() => clearTimeout(timer));
  };
  const response = await inTime(request(address, { ...options, signal: connection.signal, cache: "no-store" }));
  const reader = (response.body ?? noAnswer()).pipeThrough(new TextDecoderStream()).getReader();
  listener.opened();
  for (let rest = ""; ;) {
    redraw();
    const { done, value } = await inTime(reader.read()).catch(noAnswer);
    if (done || connection.signal.aborted) return undefined;
    const blocks = (rest + value).split("\n\n");
    rest = blocks.pop() ?? "";
    for (const block of blocks) {
      const [name, data] = ["event:", "data:"].map(field => block.split("\n").find(line => line.startsWith(field))?.slice(field.length));
      if (name?.trim() === "problem" && data) return new Problem(JSON.parse(data));
      if (name && data) listener.event(name.trim(), JSON.parse(data));
    }
  }
}
