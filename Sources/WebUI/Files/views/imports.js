// Bringing data in from this computer: an archive into a volume, or a dump into a database.

import { Problem, call, change, newToken, path, toBase64 } from "../base/api.js";
import { h, redraw } from "../base/draw.js";
import { read } from "../base/stream.js";
import { bytes } from "../base/words.js";
import { ask, tell } from "../parts/dialog.js";
import { bind, choice, field, labelled } from "../parts/forms.js";
import { aside, state } from "../parts/layout.js";

// The most that the gateway takes as a command's input at once.
const pieceBytes = 256 << 10;
const shownCharacters = 2000;

const postgresLogin = '-U "${POSTGRES_USER:-postgres}" -d "${POSTGRES_DB:-${POSTGRES_USER:-postgres}}"';

/**
 * The commands that read a dump from their input. They use the variables of the official images.
 * @type {Values}
 */
const dumpCommands = {
  "PostgreSQL, plain SQL": `psql --quiet -v ON_ERROR_STOP=1 --single-transaction ${postgresLogin}`,
  "PostgreSQL, from pg_dump -Fc": `pg_restore --no-owner --single-transaction ${postgresLogin}`,
  "The catalogue's PostgreSQL, from pg_dump -Fc": "database import NAME",
  MySQL: 'MYSQL_PWD="$MYSQL_ROOT_PASSWORD" mysql -u root "$MYSQL_DATABASE"',
  MariaDB: 'MYSQL_PWD="$MARIADB_ROOT_PASSWORD" mariadb -u root "$MARIADB_DATABASE"',
};

/** A file that a person chooses in a dialog, and its way to the cluster. Closing the dialog ends the sending. */
class Transfer {
  constructor() {
    this.life = new AbortController();
    /** @type {File | undefined} */
    this.file = undefined;
    this.sentBytes = 0;
  }

  /** @param {string} label @param {string} hint @param {boolean} isBusy */
  draw(label, hint, isBusy) {
    const onchange = (/** @type {{target: HTMLInputElement}} */ { target }) => this.file = target.files?.[0];
    return [
      labelled(label, h("input", { type: "file", required: true, disabled: isBusy, onchange }), hint),
      h("div", { role: "status" }, isBusy && state("busy", `${bytes(this.sentBytes)} of ${bytes(this.file?.size ?? 0)} sent`)),
    ];
  }

  /**
   * Yields the file in base64, piece by piece, so that it is never in memory whole.
   * @returns {AsyncGenerator<{offset: number, data: string}>}
   */
  async *pieces() {
    const { file } = this;
    if (!file?.size) throw new Problem({ detail: "The file is empty. Choose another one." });
    for (let offset = 0; offset < file.size; offset += pieceBytes) {
      const piece = await file.slice(offset, offset + pieceBytes).arrayBuffer().catch(() => {
        throw new Problem({ detail: `${file.name} has changed, or cannot be read. Choose it again.` });
      });
      this.requireOpen();
      yield { offset, data: toBase64(piece) };
      this.sentBytes = offset + piece.byteLength;
      redraw();
    }
    this.requireOpen();
  }

  requireOpen() {
    if (this.life.signal.aborted) throw new Problem({ detail: "The import was cancelled." });
  }
}

/** @param {Volume} volume */
export function askImport({ directory }) {
  const transfer = new Transfer();
  ask({
    title: `Import into ${directory}?`,
    life: transfer.life,
    body: task => [
      h("p", {}, "The instance starts again with the archive's files. Its present data is kept as a volume of its own."),
      transfer.draw("Archive", "A tar archive, also compressed by gzip, as Export makes it.", task.isBusy),
    ],
    verb: "Import",
    isDangerous: true,
    async submit() {
      const address = path`volumes/${directory}/imports/${newToken()}`;
      for await (const piece of transfer.pieces()) await call("PUT", address, piece);
      await change("POST", address);
      tell(`The archive has arrived. The instance is restarting with it as ${directory}.`);
    },
  });
}

/**
 * Gives a command the file as its input. Only a whole file is followed by the end of input, at which a database commits.
 * @param {string} address @param {string} id @param {Transfer} transfer
 */
async function feed(address, id, transfer) {
  const send = async (/** @type {object} */ input) => {
    while (!(await call("POST", `${address}/input`, { id, ...input })).taken) {
      await new Promise(resolve => setTimeout(resolve, 100));
      transfer.requireOpen();
    }
  };
  let sequence = 0;
  for await (const { data } of transfer.pieces()) await send({ data, sequence: ++sequence });
  await send({ end: true });
}

/**
 * Runs a command on the file, and returns the end of its output. It throws unless the command has succeeded with all of the file.
 * @param {string} assembly @param {string} instance @param {string} command @param {Transfer} transfer
 */
async function runOnFile(assembly, instance, command, transfer) {
  const address = path`assemblies/${assembly}/commands`;
  const [connection, decoder] = [new AbortController(), new TextDecoder()];
  transfer.life.signal.addEventListener("abort", () => connection.abort());
  transfer.sentBytes = 0;
  /** @type {{output: string, exit?: {code?: number, reason?: string}, feeding?: Promise<void>, failure?: Failure}} */
  const run = { output: "" };
  const event = (/** @type {string} */ name, /** @type {any} */ content) => {
    if (name === "exit") run.exit = content;
    if (name === "started") {
      run.feeding = feed(address, content.id, transfer).catch(error => {
        const problem = Problem.from(error);
        // After a 404 the command has ended, and the stream brings its exit code.
        if (problem.status === 404) return;
        run.failure = problem;
        connection.abort();
      });
    }
    if (name !== "stdout" && name !== "stderr") return;
    const text = decoder.decode(Uint8Array.from(atob(content.data), byte => byte.charCodeAt(0)), { stream: true });
    run.output = (run.output + text).slice(-shownCharacters);
  };
  const body = JSON.stringify({ instance, command: ["sh", "-c", command], input: true });
  const options = { method: "POST", headers: { "Content-Type": "application/json" }, body };
  const problem = await read(address, connection, { opened() {}, event }, options).catch(Problem.from);
  connection.abort();
  await run.feeding;
  const { exit, failure, output } = run;
  if (exit?.code === 0 && transfer.sentBytes === transfer.file?.size) return output;
  if (!run.feeding && problem?.status) throw problem;
  const reason = !exit ? `${failure?.message ?? "The connection broke."} The command was ended; look at what it has imported.`
    : exit.code === 0 ? "The command ended before it had read the whole file."
      : exit.reason ?? `The command failed with exit code ${exit.code}.`;
  throw new Problem({ detail: `${reason}\n${output}`.trimEnd() });
}

/** @param {Assembly} assembly */
export function askDump({ name, specification }) {
  const transfer = new Transfer();
  const components = specification.components.filter(each => each.volumes?.length && !each.isJob).map(each => each.name);
  const [kind] = Object.keys(dumpCommands);
  const chosen = { kind, command: dumpCommands[kind] };
  ask({
    title: "Import a dump",
    life: transfer.life,
    body: task => [
      choice("Component", "component", components),
      choice("Kind of dump", "kind", Object.keys(dumpCommands), bind(chosen, "kind", () => chosen.command = dumpCommands[chosen.kind])),
      field("Command", "command", { required: true, ...bind(chosen, "command") }, "It runs in the instance, with the dump as its input."),
      transfer.draw("Dump", "It must not be compressed, unless the command unpacks it.", task.isBusy),
      aside("Keep this dialog open until the import has ended."),
    ],
    verb: "Import",
    isDangerous: true,
    async submit({ component, command }) {
      if (/^database import NAME\b/.test(command)) throw new Problem({ detail: "Command: replace NAME by the database's name." });
      if (!transfer.file?.size) throw new Problem({ detail: "The file is empty. Choose another one." });
      const output = await runOnFile(name, component, command, transfer);
      ask({
        title: "The dump is imported",
        body: () => [h("p", {}, "The command has ended with exit code 0."), output && h("pre.console", {}, output)],
      });
    },
  });
}
