#!/usr/bin/env node
/** Runs authors' kinds: `troupe-worker app.ts`. A node starts this, and finds it connected. */
import { parseArgs } from "node:util";
import { Parent } from "../tasks/parent.ts";
import { TaskProcesses } from "../tasks/processes.ts";
import { exitAfterFlush } from "./exit.ts";
import { Mistake, UsedTooLate, whole } from "./faults.ts";
import { explainFrozenWrite } from "./frozen.ts";
import { InspectedTaskWorker, InspectedWorker, openInspector } from "./inspecting.ts";
import { watchLateWrites } from "./late.ts";
import { load, setupWarnings } from "./loading.ts";
import { redirectConsole } from "./logs.ts";
import { otherWorker } from "./package.ts";
import { parentWarnings } from "./policy/parents.ts";
import { Program, say } from "./program.ts";
import { Sources } from "./sources.ts";
import { strict } from "./strict.ts";
import { joinSuccession, type Succession } from "./succession.ts";
import { prepareTypes } from "./typing/lookup.ts";

const ADDRESS = "TROUPE_WORKER_SOCKET";
const ROLE = "TROUPE_WORKER_ROLE";
const LATE_WRITE =
  "An entity's objects are frozen when its call finishes: await all work in the method, or use a timer or a task";

const USAGE = `Usage: troupe-worker [--reconnect] [--strict] [--inspect PORT] [--task-load-timeout SECONDS] FILE…
       troupe-worker --derive FILE…

Runs the kinds and tasks exported by TypeScript or JavaScript files as a worker for a Troupe node.

  --reconnect   reconnect when the connection closes; for workers not started by a node
  --strict      read each state back and compare it, as tests do
  --inspect     accept a debugger on this loopback port, and disable timeouts; a task process uses the next port
  --task-load-timeout
                time for each task process of an external worker to load the files (default: 20 s, plus five times
                the worker's own loading time)
  --derive      derive the checks from the files' TypeScript types, cache them and exit, without running the files
  --help

Reads the node's address from ${ADDRESS}: a Unix socket path or HOST:PORT.
`;

/** Ends the program for what nobody has caught, as Node.js does; but the error is the last thing said, which the node tells. */
function giveUp(error: unknown): void {
  if (program?.survives(error)) return;
  const isLateWrite = explainFrozenWrite(error, LATE_WRITE);
  process.stderr.write(`${whole(error)}\n`);
  if (process.listenerCount("uncaughtException") > 1) return; // an author sees to it
  if (isLateWrite || (error instanceof UsedTooLate && !error.isFatal)) return;
  if (program?.resign()) return;
  program?.halt();
  exitAfterFlush(1);
}

/** Logs a rejection that the application's own listener keeps from reaching `giveUp`. */
function logRejection(error: unknown): void {
  if (process.listenerCount("unhandledRejection") === 1) giveUp(error);
  else process.stderr.write(`${whole(error)}\n`);
}

/** Returns the value of --task-load-timeout in ms. */
function readLoadTimeout(seconds: string | undefined): number | undefined {
  if (seconds === undefined) return undefined;
  if (!(Number(seconds) > 0))
    throw new Mistake(`--task-load-timeout is "${seconds}": expected a positive number of seconds`);
  return Number(seconds) * 1000;
}

let succession: Succession | undefined;
let program: Program | undefined;

async function main(): Promise<number> {
  const { values, positionals: files } = parseArgs({
    allowPositionals: true,
    options: {
      reconnect: { type: "boolean" },
      strict: { type: "boolean" },
      derive: { type: "boolean" },
      inspect: { type: "string" },
      "task-load-timeout": { type: "string" },
      help: { type: "boolean", short: "h" },
    },
  });
  if (values.help || files.length === 0) {
    process.stdout.write(USAGE);
    return values.help ? 0 : 2;
  }
  const other = otherWorker(files[0]!);
  if (other !== undefined) await import(other); // which ends this program
  if (values.derive) {
    prepareTypes(files);
    return 0;
  }
  process.setSourceMapsEnabled(true);
  const role = process.env[ROLE]?.trim().toLowerCase() ?? "";
  if (!["", "kinds", "tasks"].includes(role))
    throw new Mistake(`${ROLE} is "${role}": expected kinds, tasks or nothing`);
  if (values.inspect !== undefined) await openInspector(Number(values.inspect) + (role === "tasks" ? 1 : 0));
  succession = joinSuccession();
  const parent = Parent.find();
  const sources = new Sources(files, succession.directory);
  const children = new TaskProcesses(
    say,
    sources,
    values.inspect === undefined ? readLoadTimeout(values["task-load-timeout"]) : Infinity,
  );
  redirectConsole();
  const { kinds, tasks, layers } = await load(files);
  if (role === "tasks") kinds.clear();
  if (role === "kinds" && kinds.size === 0)
    throw new Mistake(
      `${files.join(" ")}: only tasks are exported; add a file with kinds, or use --task-worker instead of --worker`,
    );
  if (values.strict) for (const [name, kind] of kinds) kinds.set(name, strict(kind));
  for (const kind of kinds.values()) for (const { message } of kind.warnings) say(`warning: ${message}`);
  for (const { message } of parentWarnings(kinds)) say(`warning: ${message}`);
  for (const text of setupWarnings(layers)) say(`warning: ${text}`);
  const address = process.env[ADDRESS];
  if (!address) {
    const names = [...kinds.keys(), ...tasks.keys()].join(", ");
    const [what, flag] = kinds.size > 0 ? ["kinds", "--worker"] : ["tasks", "--task-worker"];
    say(
      `${files.join(" ")}: ${names}. To run these ${what}, let a node start this worker: troupe-node ${flag} ` +
        `'node_modules/.bin/troupe-worker ${files.join(" ")}'`,
    );
    return 2;
  }
  process.on("uncaughtException", giveUp);
  watchLateWrites(say);
  if (process.listenerCount("unhandledRejection") > 0) process.prependListener("unhandledRejection", logRejection);
  program = new Program(files, { kinds, tasks, layers }, sources, { succession, parent, children });
  if (role === "kinds") program.runsTasks = false;
  if (values.inspect !== undefined) program.classes = { Worker: InspectedWorker, TaskWorker: InspectedTaskWorker };
  return program.run(address, parent === undefined ? values.reconnect === true : !parent.isSpare);
}

try {
  process.exit(await main()); // whatever an author's module still has open
} catch (error) {
  if (!(error instanceof Mistake) && (error as { code?: string }).code?.startsWith("ERR_PARSE_ARGS") !== true)
    throw error;
  say((error as Error).message);
  succession?.report((error as Error).message);
  process.exit(1);
}
