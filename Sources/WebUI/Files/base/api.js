// Calls of the gateway's REST API.

const named = document.querySelector("meta[name=megam-gateway]")?.getAttribute("content") || ".";
const root = new URL(`${named.replace(/\/$/, "")}/v2/`, location.href);
// On the gateway's origin the session is a cookie that no script can read. Elsewhere, and behind the doors, the page keeps the token.
const isElsewhere = root.origin !== location.origin;
const tokenKey = `megam-token ${root}`;
// nginx refuses larger bodies by default.
const largestBodyBytes = 1 << 20;
const pieceBytes = 512 << 10;

/** Fires "unauthorized" at a 401, and "changed" after a change that this page has asked for. */
export const calls = new EventTarget();

/** A call that failed. The status is 0 if no answer came. */
export class Problem extends Error {
  /** @param {{status?: number, detail?: string, part?: string, errors?: Mistake[], cause?: Refusal}} problem */
  constructor({ status = 0, detail, part, errors = [], cause }) {
    super(detail ?? (status === 413 ? "A proxy before the gateway finds the request too large. It must take bodies of 1 MiB."
      : status ? `The server answered with status ${status}.` : "The gateway does not answer."));
    this.code = cause?.code;
    this.subject = cause?.subject;
    this.subjectName = cause?.name;
    this.organisation = cause?.organisation;
    this.builds = cause?.builds;
    this.status = status;
    this.part = part;
    this.errors = errors;
    this.isPassing = status === 0 || status === 429 || status >= 500;
  }

  /**
   * Throws any other error again, because it is a bug of the page.
   * @param {unknown} error
   */
  static from(error) {
    if (error instanceof Problem) return error;
    throw error;
  }
}

/**
 * A template tag that escapes each value as one segment.
 * @param {TemplateStringsArray} texts @param {(string | number)[]} values
 */
export const path = (texts, ...values) => String.raw(texts, ...values.map(encodeURIComponent));

/**
 * Appends the values that are not empty.
 * @param {string} address @param {Query} query
 */
export function withQuery(address, query) {
  const pairs = Object.entries(query).flatMap(([name, value]) => value ? [`${name}=${encodeURIComponent(value)}`] : []);
  return pairs.length ? `${address}?${pairs.join("&")}` : address;
}

/** @param {{token: string, withoutCookie?: boolean}} [session] Without one, the token is forgotten. */
export function keepToken(session) {
  if (session && (isElsewhere || session.withoutCookie)) localStorage.setItem(tokenKey, session.token);
  else localStorage.removeItem(tokenKey);
}

/** @returns {never} */
export function noAnswer() {
  throw new Problem({});
}

/**
 * Returns a successful response, or throws a Problem.
 * @param {string} address @param {RequestInit} options
 */
export async function request(address, options = {}) {
  const headers = new Headers(options.headers);
  const token = localStorage.getItem(tokenKey);
  if (token) headers.set("Authorization", `Bearer ${token}`);
  const response = await fetch(new URL(address, root), { ...options, headers }).catch(noAnswer);
  if (response.ok) return response;
  if (response.status === 401 && address !== "session") calls.dispatchEvent(new Event("unauthorized"));
  throw new Problem({ ...await response.json().catch(() => ({})), status: response.status });
}

/** Returns a random name for an upload or an order. An order that arrives twice with it makes one deployment. */
export const newToken = () => crypto.getRandomValues(new Uint32Array(4)).join("-");

/** @param {ArrayBuffer} buffer */
export const toBase64 = buffer => btoa(Array.from(new Uint8Array(buffer), byte => String.fromCharCode(byte)).join(""));

/**
 * Sends a large body ahead in pieces, and returns the id for the call's `?upload=`.
 * @param {Blob} body
 */
async function upload(body) {
  const id = newToken();
  for (let offset = 0; offset < body.size; offset += pieceBytes) {
    const piece = await body.slice(offset, offset + pieceBytes).arrayBuffer();
    await call("PUT", `uploads/${id}`, { offset, data: toBase64(piece) });
  }
  return id;
}

/**
 * Makes a call with JSON both ways.
 * @param {string} method @param {string} address @param {object} [body] @param {string} [etag] @returns {Promise<any>}
 */
export async function call(method, address, body, etag) {
  const json = body && new Blob([JSON.stringify(body)]);
  if (json && json.size > largestBodyBytes) {
    return call(method, `${address}${address.includes("?") ? "&" : "?"}upload=${await upload(json)}`, undefined, etag);
  }
  const limit = new AbortController();
  const timer = setTimeout(() => limit.abort(), method === "GET" ? 30000 : 300000);
  const headers = { ...body && { "Content-Type": "application/json" }, ...etag && { "If-Match": etag } };
  try {
    const response = await request(address, { method, headers, body: json, signal: limit.signal, cache: "no-cache" });
    return response.status === 204 ? {} : await response.json().catch(noAnswer);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Makes a change, and has the open view load its data again.
 * @param {string} method @param {string} address @param {object} [body] @param {string} [etag]
 */
export async function change(method, address, body, etag) {
  try {
    const answer = await call(method, address, body, etag);
    calls.dispatchEvent(new Event("changed"));
    return answer;
  } catch (error) {
    if (Problem.from(error).status) throw error;
    throw new Problem({ detail: "The gateway did not answer. The change may have been made; look before you try again." });
  }
}

/** @param {string} address @param {Query} query */
export const get = (address, query = {}) => call("GET", withQuery(address, query));

/**
 * Reads a list up to `count` items.
 * @param {string} address @param {Query} query @returns {Promise<any>}
 */
export async function getList(address, query = {}, count = Infinity) {
  let list = { items: /** @type {unknown[]} */ ([]), next: undefined };
  do {
    const page = await get(address, { ...query, limit: Math.min(1000, count - list.items.length), cursor: list.next });
    list = { ...page, items: list.items.concat(page.items) };
  } while (list.next && list.items.length < count);
  return list;
}

/**
 * Saves an answer as a file. A plain link streams it to the disk, but carries no token.
 * @param {string} address @param {string} name
 */
export async function download(address, name) {
  save(localStorage.getItem(tokenKey) ? await (await request(address)).blob().catch(noAnswer) : new URL(address, root), name);
}

/** @param {Blob | URL} content @param {string} name */
export function save(content, name) {
  const href = content instanceof Blob ? URL.createObjectURL(content) : content.href;
  Object.assign(document.createElement("a"), { href, download: name }).click();
  if (content instanceof Blob) setTimeout(() => URL.revokeObjectURL(href), 60000);
}
