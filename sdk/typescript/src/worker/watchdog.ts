/**
 * Ends the process when a handler blocks the main thread for longer than its `timeout`. The node then retries the unanswered
 * calls on a new worker. Retried calls run under `runInTime`, so a handler that loops again fails only its own call.
 *
 * A second thread (`lookout.ts`) checks four times a second that the main thread responds. If not, there are two cases:
 *
 * - The main thread runs JavaScript. The lookout pauses it through the inspector twice a second, to send finished answers, to
 *   tell the node which invocation is blocking, and to decline the later ones. After the timeout, the stack goes to the
 * node's log
 *   and the process ends.
 * - The main thread is in native code, where it cannot be paused. The lookout ends the process itself, after a time limit that
 *   the main thread keeps in shared memory.
 */
import { url as inspectedAt } from "node:inspector";
import { extname } from "node:path";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import { Worker as Thread } from "node:worker_threads";
import { isOwn } from "./faults.ts";
import type { Invocation } from "./protocol/messages.ts";
import type { Kind } from "./kind.ts";
import { placeIn } from "./places.ts";
import type { Turn } from "./turn.ts";

/** The name of the function that the other thread has this one call. */
export const ATTEND = "troupe.attend";
const GUARDED = "troupe.guarded";
const LIMIT = 10_000; // ms, for what is no handler
const LIMIT_MAX = 2 ** 32 - 1; // ms, the most that fits into shared memory

/** The memory that both threads share. */
export interface Shared {
  /** One element: for how many ms the main thread may now stay in native code. */
  limit: Uint32Array;
  /** One element: 1 while the inspector is open, as a debugger may then hold the main thread at a breakpoint. */
  debugged: Uint8Array;
  /** One element: the `Date.now()` at which `runInTime` terminates its function, or Infinity. */
  deadline: Float64Array;
}

const deadline = new Float64Array(new SharedArrayBuffer(8)).fill(Infinity);

/** A function on the stack, as the debugger says it. Lines and columns begin with 0. */
export interface Frame {
  name: string;
  url: string;
  line: number;
  column: number;
}

/** A worker, as far as it has to act while a handler takes long. */
interface Patient {
  /** The entity at work, if there is one. */
  readonly current: Turn | undefined;
  /** Tells the node which invocation blocks the others, sends the finished answers, and declines the rest. */
  attend(): void;
  /** Tells the node that no invocation does so any more. */
  free(): void;
  /** Is told where a handler hangs, just before the process ends. */
  late(turn: Turn | undefined, stack: string): void;
}

/** Watches the main thread of a worker. */
export class Watchdog {
  /** The longest timeout for each method name. A Map, or a table for each kind, would make every call slower. */
  readonly #timeouts: Record<string, number> = Object.create(null);
  readonly #longest: number; // the longest timeout of any handler
  readonly #varies: boolean; // whether any method has a shorter one
  readonly #limit = new Uint32Array(new SharedArrayBuffer(4));
  readonly #debugged = new Uint8Array(new SharedArrayBuffer(1));

  constructor(kinds: ReadonlyMap<string, Kind>) {
    for (const { methods } of kinds.values()) {
      for (const [name, { timeout }] of methods)
        this.#timeouts[name] = Math.max(Math.min(timeout, LIMIT_MAX), this.#timeouts[name] ?? 0);
    }
    const timeouts = Object.values(this.#timeouts);
    this.#limit[0] = this.#longest = Math.max(LIMIT, ...timeouts);
    this.#varies = timeouts.some((timeout) => timeout < this.#longest);
  }

  /** Sets the limit for native code to the longest timeout among the calls of an invocation that is about to run. */
  enter({ calls }: Invocation): void {
    if (!this.#varies) return;
    let limit = 0;
    for (let i = 0; i < calls.length; i++) {
      const call = calls[i]!;
      const timeout = (call.type === "call" ? this.#timeouts[call.name] : undefined) ?? this.#longest;
      if (timeout > limit) limit = timeout;
    }
    this.#limit[0] = limit;
  }

  /** Resets the limit to the longest timeout: from now on, any handler may resume after an `await`. */
  leave(): void {
    this.#limit[0] = this.#longest;
  }

  /** Starts the lookout thread. Returns a function that stops it. */
  watch(patient: Patient): () => void {
    let seen: unknown;
    let since = 0;
    const attend = (frames: Frame[]): void => {
      if (this.#checkDebugger()) return;
      const turn = patient.current;
      patient.attend();
      if (turn?.call !== seen || since === 0) {
        seen = turn?.call;
        since = performance.now();
      } else if (performance.now() - since > (turn?.method?.timeout ?? LIMIT)) {
        patient.late(turn, stackOf(frames));
        killProcess();
      }
    };
    Object.defineProperty(globalThis, Symbol.for(ATTEND), { configurable: true, value: attend });
    this.#checkDebugger();
    const file = new URL(`./lookout${extname(import.meta.url)}`, import.meta.url);
    const workerData: Shared = { limit: this.#limit, debugged: this.#debugged, deadline };
    const thread = new Thread(file, { execArgv: [], workerData });
    thread.on("message", () => {
      since = 0;
      this.#checkDebugger();
      patient.free();
      thread.postMessage("here");
    });
    thread.unref();
    return () => void thread.terminate();
  }

  /** Returns whether the inspector is open, and shares that with the lookout. */
  #checkDebugger(): boolean {
    const isOpen = inspectedAt() !== undefined;
    this.#debugged[0] = Number(isOpen);
    return isOpen;
  }
}

/** Ends the process at once, from any thread. */
export function killProcess(): void {
  process.kill(process.pid, "SIGKILL");
  // Linux ignores that signal if this is PID 1 of a container, and process.exit() and process.abort() end the process only
  // from the main thread. V8's own abort raises a processor trap, which cannot be ignored.
  setFlagsFromString("--allow-natives-syntax");
  new Script('%AbortJS("troupe: a handler does not return")').runInThisContext();
}

function stackOf(frames: Frame[]): string {
  const authors = frames.filter(({ url }) => url !== "" && !url.startsWith("node:") && !isOwn(url));
  return authors
    .map(({ name, url, line, column }) => `    at ${name || "<anonymous>"} (${placeIn(url, line, column)})`)
    .join("\n");
}

const guarded = new Script(`globalThis[Symbol.for("${GUARDED}")]()`);

/** Runs a function, and returns `late()` if it does not return in so many ms. */
export function runInTime<T>(run: () => T, ms: number, late: () => T): T {
  Object.defineProperty(globalThis, Symbol.for(GUARDED), { configurable: true, value: run });
  deadline[0] = Date.now() + ms;
  try {
    return guarded.runInThisContext({ timeout: ms }) as T;
  } catch (error) {
    if ((error as { code?: unknown } | undefined)?.code === "ERR_SCRIPT_EXECUTION_TIMEOUT") return late();
    throw error;
  } finally {
    deadline[0] = Infinity;
  }
}
