// A dropped or chosen folder, packed as an archive without the folders that its .dockerignore files exclude.

import { Problem } from "../base/api.js";
import { bytes } from "../base/words.js";
import { base64Of } from "./file.js";
import { excludes, readPatterns } from "./ignore.js";
import { packed } from "./tar.js";

/**
 * @typedef {{name: string, open: () => Promise<File>} | {name: string, list: () => Promise<Item[]>}} Item A file or a folder.
 * @typedef {{depth: number, patterns: import("./ignore.js").Pattern[]}} Rule
 */

const mostEntries = 100000;
const mostBytes = 512 << 20;
// The gateway drops smaller ignored files. Sending them costs less than a second upload when one of them is needed.
const largestIgnoredBytes = 1 << 20;

/** @param {FileSystemEntry} entry @returns {Item} */
export function droppedItem(entry) {
  const { name } = entry;
  if (entry.isFile) return { name, open: () => new Promise((done, fail) => /** @type {FileSystemFileEntry} */ (entry).file(done, fail)) };
  const list = async () => {
    const reader = /** @type {FileSystemDirectoryEntry} */ (entry).createReader();
    /** @type {Item[]} */
    const items = [];
    // A reader gives the entries in batches, and then an empty one.
    for (;;) {
      /** @type {FileSystemEntry[]} */
      const batch = await new Promise((done, fail) => reader.readEntries(done, fail));
      if (!batch.length) return items;
      items.push(...batch.map(droppedItem));
    }
  };
  return { name, list };
}

/**
 * Makes a folder of the flat list that the browser's dialog gives.
 * @param {File[]} files They have the same first `depth + 1` names in their paths. @returns {Item}
 */
export function chosenItem(files, depth = 0) {
  const names = files[0].webkitRelativePath.split("/");
  if (names.length === depth + 1) return { name: names[depth], open: async () => files[0] };
  const list = async () => {
    /** @type {Map<string, File[]>} */
    const groups = new Map();
    for (const file of files) {
      const name = file.webkitRelativePath.split("/")[depth + 1];
      if (!groups.has(name)) groups.set(name, []);
      groups.get(name)?.push(file);
    }
    return [...groups.values()].map(group => chosenItem(group, depth + 1));
  };
  return { name: names[depth], list };
}

/**
 * A browser does not show a file's mode, so scripts and Linux programs count as executable.
 * @param {File} file
 */
async function looksExecutable(file) {
  const start = await file.slice(0, 4).text();
  return start.startsWith("#!") || start === "\x7fELF";
}

/** One pass through a folder. */
class Walk {
  /** @param {Set<string>} wanted Paths to which the rules above them do not apply. */
  constructor(wanted) {
    this.wanted = wanted;
    /** @type {import("./tar.js").Member[]} */
    this.members = [];
    /** @type {string[]} */
    this.leftOut = [];
    this.bytes = 0;
  }

  /** @param {Item} item @param {string[]} above @param {Rule[]} outer */
  async visit(item, above, outer) {
    const names = [...above, item.name];
    const path = names.join("/");
    const rules = this.wanted.has(path) ? [] : outer;
    const isIgnored = rules.some(rule => excludes(rule.patterns, names.slice(rule.depth), "list" in item))
      && ![...this.wanted].some(other => other.startsWith(`${path}/`));
    try {
      if ("open" in item) await this.addFile(await item.open(), path, isIgnored);
      else if (isIgnored) this.leftOut.push(`${path}/`);
      else await this.addFolder(await item.list(), names, rules);
    } catch (error) {
      if (!(error instanceof DOMException)) throw error;
      if (!isIgnored) throw new Problem({ detail: `${path} cannot be read. Drop the folder again, or pack it as a tar file.` });
      this.leftOut.push(path);
    }
  }

  /** @param {File} file @param {string} path @param {boolean} isIgnored */
  async addFile(file, path, isIgnored) {
    if (isIgnored && file.size > largestIgnoredBytes) this.leftOut.push(path);
    else this.add({ path, file, isExecutable: await looksExecutable(file) });
  }

  /** @param {Item[]} items @param {string[]} names @param {Rule[]} outer */
  async addFolder(items, names, outer) {
    this.add({ path: names.join("/") });
    const own = items.find(item => item.name === ".dockerignore");
    const patterns = own && "open" in own ? readPatterns(await (await own.open()).text()) : [];
    const rules = patterns.length ? [...outer, { depth: names.length, patterns }] : outer;
    for (const item of items) if (item.name !== ".git") await this.visit(item, names, rules);
  }

  /** @param {import("./tar.js").Member} member */
  add(member) {
    this.members.push(member);
    this.bytes += member.file?.size ?? 0;
    if (this.members.length <= mostEntries && this.bytes <= mostBytes) return;
    const limit = this.bytes > mostBytes ? bytes(mostBytes) : "100,000 files";
    throw new Problem({ detail: `The folder passes ${limit} at ${member.path}. List the folders that it does not need in .dockerignore.` });
  }
}

export class Folder {
  /** @param {Item} root */
  constructor(root) {
    this.root = root;
    /** @type {Set<string>} The ignored paths that the gateway has asked for. */
    this.wanted = new Set();
    /** @type {string[]} The paths that the last archive lacks. A folder's ends with a slash. */
    this.leftOut = [];
    /** @type {Promise<Upload>} */
    this.archive = this.pack();
  }

  /**
   * Returns an archive that has a further path. The check and the plan may ask at once, so the packings take turns.
   * @param {string} path
   */
  including(path) {
    if (!this.wanted.has(path)) this.archive = this.archive.then(() => this.pack());
    this.wanted.add(path);
    return this.archive;
  }

  /** @returns {Promise<Upload>} */
  async pack() {
    const { name } = this.root;
    const walk = new Walk(new Set(this.wanted));
    await walk.visit(this.root, [], []);
    const archive = await packed(walk.members).catch(() => {
      throw new Problem({ detail: `A file of ${name} has changed while it was packed. Drop the folder again.` });
    });
    const base64 = await base64Of(archive, `The archive of ${name}`);
    this.leftOut = walk.leftOut;
    return { base64, fileName: name };
  }
}
