/** One attempt of a task, from `run` until its function has ended (docs/reference/worker-protocol.md#tasks). */
import { AsyncLocalStorage } from "node:async_hooks";
import { format } from "node:util";
import { Refused } from "../errors.ts";
import type { Layers } from "../middleware/api.ts";
import { Observation } from "../middleware/observation.ts";
import { TASK_QUERY } from "../options/entities.ts";
import { idOf, queryOf } from "../queries/query.ts";
import type { QueryOptions } from "../queries/types.ts";
import { installedApi } from "../tracing/installed.ts";
import type { KindClass } from "../types.ts";
import { hasInfinity, write, writeStored } from "../values.ts";
import { callerOf } from "../worker/caller.ts";
import { ASK_TIMEOUT, askStandIn } from "../worker/calls.ts";
import { oneLine, TookTooLong } from "../worker/faults.ts";
import { isTooLarge, wholeMs } from "../worker/frames.ts";
import type { Level } from "../worker/logs.ts";
import { writeError, writeNote } from "../worker/notes.ts";
import type { Run } from "../worker/protocol/messages.ts";
import { Fault, isRefusal, writeRefusal } from "../worker/refusals.ts";
import { acceptInput } from "./input.ts";
import type { Task, TaskDefinition } from "./task.ts";

/** The worker, as its attempts use it. */
export interface Runner {
  /** The application's middleware. */
  readonly layers: Layers;
  /** Queues an element of a message. Elements are sent in order. */
  send(message: string, element: string): void;
  /** Calls an entity. `call` is the JSON of the kind, ID, method and request. */
  ask(attempt: Attempt, call: string, timeout: number): Promise<unknown>;
  /** Reports an exception other than a rejection. */
  failed(attempt: Attempt, thrown: unknown): void;
  /** Rejects the unanswered calls of an attempt that no longer counts. */
  ended(attempt: Attempt, reason: () => Error): void;
  /** Frees the slot of an attempt whose function has ended. `outcome` follows the number in `finish`. */
  finished(attempt: Attempt, outcome: string): void;
}

// The node enforces the real limits, which are lower. This one bounds the memory of a loop that never yields.
const OUTPUT_CHARACTERS_MAX = 2 << 20;
const ABORTED = '"CANCELLED","the attempt was aborted"';

const current = new AsyncLocalStorage<Attempt>();

/**
 * Returns the attempt in whose async context the code runs, if any. It may have ended. This is only a hint: a shared connection
 * runs all its callbacks in the context of the attempt that opened it.
 */
export function currentAttempt(): Attempt | undefined {
  return current.getStore();
}

/** Returns the current attempt, unless it has ended. */
export function runningAttempt(): Attempt | undefined {
  const attempt = current.getStore();
  return attempt?.isRunning ? attempt : undefined;
}

export class Attempt {
  readonly number: number;
  readonly name: string;
  readonly entity: string;
  readonly observation: Observation;
  readonly #order: Run;
  readonly #task: TaskDefinition;
  readonly #runner: Runner;
  readonly #checkpoints: { resolve: () => void; reject: (why: Error) => void }[] = [];
  #aborter: AbortController | undefined; // created on demand, because an abort costs more than a short task
  #endedBecause: string | undefined;
  #emitted = 0;
  #error = ""; // for the note

  constructor(order: Run, task: TaskDefinition, runner: Runner) {
    this.number = order.number;
    this.name = order.name;
    this.entity = order.entity;
    this.#order = order;
    this.#task = task;
    this.#runner = runner;
    const { entity, name: method, input, caller, trace, attempt } = order;
    const slash = entity.indexOf("/");
    this.observation = new Observation(
      {
        kind: entity.slice(0, slash),
        id: entity.slice(slash + 1),
        method,
        via: "task",
        request: input ?? undefined,
        caller,
        sender: undefined,
        trace,
        link: undefined,
        again: attempt > 1,
      },
      runner.layers,
    );
  }

  get isRunning(): boolean {
    return this.#endedBecause === undefined;
  }

  /** Runs the task's function and reports its result. Never rejects. */
  async start(): Promise<void> {
    const { input } = this.#order;
    let outcome: string;
    try {
      if (hasInfinity(input)) throw new Refused("INVALID_ARGUMENT", "a number is too large for JavaScript");
      let argument = acceptInput(this.#task, input ?? undefined);
      if (argument instanceof Promise) argument = await argument;
      const run = () => this.#task.run.call(undefined, argument, this.#context());
      const result = await current.run(this, () => this.observation.surround(installedApi(), run));
      outcome = this.isRunning ? `"OK",${this.#writeResult(result)}` : ABORTED;
    } catch (thrown) {
      outcome = this.isRunning ? this.blame(thrown) : ABORTED;
    }
    this.observation.end();
    this.#runner.finished(this, this.isRunning ? this.#withNote(outcome) : outcome);
    this.end("the attempt has ended");
  }

  /** Logs an error of this attempt. Returns its status and message, for the node. */
  blame(thrown: unknown): string {
    if (isRefusal(thrown) && thrown.status !== "OK") {
      this.observation.end(thrown.status);
      return writeRefusal(thrown);
    }
    this.#fail(thrown);
    return writeRefusal(new Fault("INTERNAL", oneLine(thrown, this.#task.run)));
  }

  #fail(thrown: unknown): void {
    this.#runner.failed(this, thrown);
    this.observation.fail(thrown);
    this.#error = writeError(thrown, this.#task.run);
  }

  #withNote(outcome: string): string {
    const note = writeNote(this.observation.span, this.#error);
    if (note === "") return outcome;
    return `${outcome}${outcome.startsWith('"OK"') ? ",null" : ""},${note}`;
  }

  /** Reports that the node is about to abort the attempt for its timeout. */
  timedOut(): void {
    this.observation.fail(new TookTooLong(`the task ${this.name} timed out`));
  }

  /** Confirms the oldest checkpoint. */
  saved(): void {
    this.#checkpoints.shift()?.resolve();
  }

  /** Aborts the signal and everything that waits for the node. */
  end(why: string): void {
    if (!this.isRunning) return;
    this.#endedBecause = why;
    this.observation.end("CANCELLED");
    this.#runner.ended(this, () => this.#reason());
    for (const { reject } of this.#checkpoints.splice(0)) reject(this.#reason());
    current.run(this, () => this.#aborter?.abort(this.#reason())); // a listener can throw
  }

  log(level: Level, text: string): void {
    if (this.isRunning) this.#send("log", this.observation.writeLog(level, text));
    else process.stderr.write(`task ${this.name} of ${this.entity}: ${text}\n`);
  }

  #reason(): Error {
    return new DOMException(this.#endedBecause, "AbortError");
  }

  #context(): Task {
    const { key, attempt, label, resumed, caller } = this.#order;
    const signal = () => {
      this.#aborter ??= new AbortController();
      if (!this.isRunning) this.#aborter.abort(this.#reason());
      return this.#aborter.signal;
    };
    return {
      key,
      attempt,
      label,
      resumed,
      entity: this.entity,
      caller: callerOf(caller),
      get signal() {
        return signal();
      },
      emit: (item) => this.#emit(item),
      checkpoint: (value) => this.#checkpoint(this.#write(value, "checkpoint", writeStored)),
      ask: (kind: KindClass | string, id: string, options?: { timeout?: number }): any =>
        askStandIn(kind, id, options, (...call) => this.#ask(...call)),
      query: (kind: KindClass | string, index: string, options = {}): any => this.#query(kind, index, options),
      log: (...values) => this.log("info", format(...values)),
    };
  }

  #ask(to: string, method: string, request: string, timeout: number): Promise<unknown> {
    if (!this.isRunning) return Promise.reject(this.#reason());
    return this.#runner.ask(this, `${to},"${method}",${request}`, timeout);
  }

  async #query(
    kind: KindClass | string,
    index: string,
    options: QueryOptions & { timeout?: number },
  ): Promise<unknown> {
    const query = queryOf(TASK_QUERY, kind, index, options);
    const to = `"${query.kind}",${JSON.stringify(idOf(query))}`;
    const timeout = wholeMs(options.timeout ?? ASK_TIMEOUT, "timeout");
    return await this.#ask(to, "$query", this.#write(query.request, "query"), timeout);
  }

  #emit(item: unknown): void {
    const text = this.#write(item, "output");
    if (!this.isRunning) return;
    this.#emitted += text.length + 1;
    if (this.#emitted > OUTPUT_CHARACTERS_MAX)
      throw new Refused(
        "INVALID_ARGUMENT", // final, unlike RESOURCE_EXHAUSTED
        `${this.name}'s output is too large: the limit is 1 MiB, and 60 KiB per item`,
      );
    this.#send("emit", text);
  }

  #checkpoint(value: string): Promise<void> {
    if (!this.isRunning) return Promise.reject(this.#reason());
    this.#send("checkpoint", value);
    return new Promise((resolve, reject) => this.#checkpoints.push({ resolve, reject }));
  }

  /** Returns a value as JSON. The node enforces the limits, but an oversized frame would cost every attempt. */
  #write(value: unknown, what: string, encode = write): string {
    const name = `${this.name}'s ${what}`;
    const text = encode(value, name);
    if (isTooLarge(text)) throw new Refused("RESOURCE_EXHAUSTED", `${name} is too large: ${text.length >> 20} MiB`);
    return text;
  }

  /** Rejects a result that cannot be serialized, because a retry would repeat the work and fail again. */
  #writeResult(result: unknown): string {
    try {
      return this.#write(result, "result");
    } catch (thrown) {
      if (isRefusal(thrown)) throw thrown;
      this.#fail(thrown);
      throw new Fault("INVALID_ARGUMENT", oneLine(thrown, this.#task.run));
    }
  }

  #send(message: string, members: string): void {
    if (this.isRunning) this.#runner.send(message, `[${this.number},${members}]`);
  }
}
