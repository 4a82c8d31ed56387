// Writes a tar.gz file in GNU's format. The browser reads the files' contents only while it compresses them.

/** @typedef {{path: string, file?: Blob, isExecutable?: boolean}} Member Without a file it is a folder. */

const blockBytes = 512;
const nameBytes = 100;
const encoder = new TextEncoder();

/** @param {number} size */
const padding = size => new Uint8Array((blockBytes - size % blockBytes) % blockBytes);

/** @param {Uint8Array} name @param {string} type @param {number} mode @param {number} size */
function header(name, type, mode, size) {
  const block = new Uint8Array(blockBytes);
  const put = (/** @type {number} */ at, /** @type {string} */ text) => block.set(encoder.encode(text), at);
  const octal = (/** @type {number} */ value, /** @type {number} */ digits) => value.toString(8).padStart(digits, "0");
  block.set(name.subarray(0, nameBytes));
  put(100, [octal(mode, 7), octal(0, 7), octal(0, 7), octal(size, 11), octal(0, 11)].join("\0"));
  // The checksum counts its own field as spaces.
  put(148, " ".repeat(8) + type);
  put(257, "ustar  ");
  put(148, `${octal(block.reduce((sum, byte) => sum + byte, 0), 6)}\0`);
  return block;
}

/** @param {Member} member @returns {BlobPart[]} */
function blocks({ path, file, isExecutable }) {
  const name = encoder.encode(file ? path : `${path}/`);
  const longName = name.length < nameBytes ? []
    : [header(encoder.encode("././@LongLink"), "L", 0o644, name.length + 1), name, "\0", padding(name.length + 1)];
  if (!file) return [...longName, header(name, "5", 0o755, 0)];
  return [...longName, header(name, "0", isExecutable ? 0o755 : 0o644, file.size), file, padding(file.size)];
}

/** @param {Member[]} members */
export async function packed(members) {
  const tar = new Blob([...members.flatMap(blocks), new Uint8Array(2 * blockBytes)]);
  // The types of tsc 4.8 lack this class.
  const Compression = Reflect.get(window, "CompressionStream");
  return new Blob([await new Response(tar.stream().pipeThrough(new Compression("gzip"))).arrayBuffer()]);
}
