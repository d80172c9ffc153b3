#!/usr/bin/env node
/** Runs authors' kinds: `troupe-worker app.ts`. A node starts this, and finds it connected. */
import { parseArgs } from "node:util";
import { connect } from "./connection.ts";
import { Mistake, whole } from "./faults.ts";
import type { Kind } from "./kind.ts";
import { load, versionOf } from "./loading.ts";
import { otherWorker } from "./package.ts";
import { strict } from "./strict.ts";
import { Worker } from "./worker.ts";

const ADDRESS = "TROUPE_WORKER_SOCKET";
const PAUSE_MIN = 100; // ms, between attempts to connect
const PAUSE_MAX = 10_000;

const USAGE = `Usage: troupe-worker [--reconnect] [--strict] FILE…

Runs the kinds exported by TypeScript or JavaScript files as a worker for a Troupe node.

  --reconnect   reconnect when the connection closes; for workers not started by a node
  --strict      enable the checks used in tests: read each state back, and fail calls whose changes would be lost
  --help

Reads the node's address from ${ADDRESS}: a Unix socket path or HOST:PORT.
`;

function say(text: string): void {
  process.stderr.write(`troupe: ${text}\n`);
}

/** Ends the program for what nobody has caught, as Node.js does; but the error is the last thing said, which the node tells. */
function giveUp(error: unknown): void {
  if (process.listenerCount("uncaughtException") > 1) return; // an author sees to it
  process.stderr.write(`${whole(error)}\n`);
  process.exit(1);
}

/** Connects, and works, once or again and again. */
class Program {
  readonly #about: object;
  readonly #kinds: ReadonlyMap<string, Kind>;
  #worker: Worker | undefined;
  #leaves = false;

  constructor(files: string[], kinds: ReadonlyMap<string, Kind>) {
    this.#about = { program: files.join(" "), code: versionOf(files) };
    this.#kinds = kinds;
  }

  /** Ends when all errands are answered; with a second signal, at once. */
  leave(): void {
    this.#leaves = true;
    if (this.#worker === undefined) process.exit(0);
    this.#worker.leave();
  }

  /** Serves a node until the connection ends. Returns whether that was as it should be. */
  async work(address: string): Promise<boolean> {
    try {
      this.#worker = new Worker(this.#about, this.#kinds, await connect(address));
    } catch (error) {
      say(`cannot connect to the node at ${address}: ${(error as Error).message}`);
      return false;
    }
    const why = await this.#worker.run();
    this.#worker = undefined;
    if (why !== undefined) say(`the node at ${address} closed the connection: ${why}`);
    return why === undefined;
  }

  /** Connects again whenever the connection ends, with growing pauses. */
  async workOn(address: string): Promise<void> {
    let pause = PAUSE_MIN;
    while (!this.#leaves) {
      const began = performance.now();
      await this.work(address);
      if (performance.now() - began > PAUSE_MAX) pause = PAUSE_MIN;
      if (!this.#leaves) await new Promise((resolve) => setTimeout(resolve, pause));
      pause = Math.min(2 * pause, PAUSE_MAX);
    }
  }
}

async function main(): Promise<number> {
  const { values, positionals: files } = parseArgs({
    allowPositionals: true,
    options: { reconnect: { type: "boolean" }, strict: { type: "boolean" }, help: { type: "boolean", short: "h" } },
  });
  if (values.help || files.length === 0) {
    process.stdout.write(USAGE);
    return values.help ? 0 : 2;
  }
  const other = otherWorker(files[0]!);
  if (other !== undefined) await import(other); // which ends this program
  process.setSourceMapsEnabled(true);
  const kinds = await load(files);
  if (values.strict) for (const [name, kind] of kinds) kinds.set(name, strict(kind));
  for (const kind of kinds.values())
    for (const { message } of [...kind.warnings, ...kind.statics.mistakes]) say(`warning: ${message}`);
  const address = process.env[ADDRESS];
  if (!address) {
    const names = [...kinds.keys()].join(", ");
    say(
      `${files.join(" ")}: ${names}. To run these kinds, let a node start this worker: troupe-node --worker 'npx ` +
        `troupe-worker ${files.join(" ")}'`,
    );
    return 2;
  }
  process.on("uncaughtException", giveUp);
  const program = new Program(files, kinds);
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.once(signal, () => program.leave());
  if (!values.reconnect) return (await program.work(address)) ? 0 : 1;
  await program.workOn(address);
  return 0;
}

try {
  process.exit(await main()); // whatever an author's module still has open
} catch (error) {
  if (!(error instanceof Mistake) && (error as { code?: string }).code?.startsWith("ERR_PARSE_ARGS") !== true)
    throw error;
  say((error as Error).message);
  process.exit(1);
}
