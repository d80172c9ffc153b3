/** Tasks as authors declare them: long work that belongs to an entity and does not block it. */
import util from "node:util";
import type { Status } from "../errors.ts";
import { checkOptions } from "../options/check.ts";
import { TASK } from "../options/entities.ts";
import type { IndexName, Page, PageOf, QueryArguments, QueryOptions } from "../queries/types.ts";
import type { StandardSchema } from "../schemas.ts";
import type { Input as TypedInput } from "../shapes/input.ts";
import type { InternalProxy, KindClass } from "../types.ts";
import type { Caller } from "../worker/caller.ts";

const BRAND = Symbol.for("troupe.task"); // recognized by every copy of this package
const SITE = Symbol.for("troupe.task.site");
const LIMITS = { timeout: 86_400_000, attempts: 1_000_000, concurrency: 2 ** 32 - 1 };

/** Options of a task. */
export interface TaskOptions {
  /** The time limit of each attempt, in ms. Default: 10 minutes. */
  timeout?: number;
  /** The maximum number of attempts. With 1, the task never runs twice. Default: 5. */
  attempts?: number;
  /** The maximum number of attempts that run at once on each node. Default: no limit. */
  concurrency?: number;
  /** The name in the cluster. Default: the name under which the task is exported. */
  name?: string;
  /** The schema of the input. It replaces the check that is derived from the type of the function's parameter. */
  input?: StandardSchema<any, any>;
}

/** The second parameter of a task's function. `Item` is the type of its output. */
export interface Task<Item = any, Checkpoint = any> {
  /** The same for all attempts. Pass it to external services as their idempotency key. */
  readonly key: string;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /** The label given to `startTask`, or `""`. */
  readonly label: string;
  /** The entity that started the task, such as `chat/7`. */
  readonly entity: string;
  /** The caller of the method that started the task. */
  readonly caller: Caller;
  /** Aborted when the attempt is cancelled, times out, is lost or ends. */
  readonly signal: AbortSignal;
  /** The last checkpoint of an earlier attempt, if any. */
  readonly resumed: Checkpoint | undefined;
  /** Appends an item to the output, which watchers see live. Throws beyond the size limit. Ignored after the attempt has ended. */
  emit(item: Item): void;
  /** Commits a value and the output so far. A later attempt continues from there. */
  checkpoint(value: Checkpoint): Promise<void>;
  /** Calls an entity: `await t.ask(Wallet, "ann").balance()`. A later attempt repeats the call. */
  ask<K extends KindClass>(kind: K, id: string, options?: { timeout?: number }): InternalProxy<K>;
  ask<K = any>(kind: string, id: string, options?: { timeout?: number }): InternalProxy<K>;
  /** Returns a page of an index: `await t.query(Booking, "mine", { eq: user })`. Its rule applies to `t.caller`. */
  query<K extends KindClass, Name extends IndexName<K>>(
    kind: K,
    index: Name,
    ...options: QueryArguments<K, Name, { timeout?: number }>
  ): PageOf<K, Name>;
  query<Value = any>(kind: string, index: string, options?: QueryOptions & { timeout?: number }): Promise<Page<Value>>;
  /** Writes to the node's log, with the entity and the task's name, as `console.log` does in a task. */
  log(...values: unknown[]): void;
}

/** The result of {@link task}. */
export interface TaskDefinition<Input = any, Result = any, Item = any> {
  /** The name in the cluster. Without the option `name`, it is set when a worker or `World` loads the task. */
  name: string | undefined;
  readonly options: Readonly<TaskOptions>;
  readonly run: (input: Input, t: Task<Item>) => Result | PromiseLike<Result>;
}

type Types<T> =
  T extends TaskDefinition<infer Input, infer Result, infer Item>
    ? { input: Input; result: Result; item: Item }
    : { input: any; result: any; item: any };

/** The parameter of a `done` method: `replied(outcome: Outcome<typeof reply>)`. */
export type Outcome<T = TaskDefinition> = {
  readonly name: string;
  readonly label: string;
  readonly key: string;
  /** The number of the last attempt, or 0 if none has started. */
  readonly attempt: number;
  readonly input: Types<T>["input"];
  /** The emitted items, also after a failure or cancellation. */
  readonly output: Types<T>["item"][];
} & (
  | { readonly status: "ok"; readonly result: Types<T>["result"]; readonly error?: undefined }
  | {
      readonly status: "failed";
      readonly result?: undefined;
      readonly error: { status: Status; message: string; code?: string; data?: any };
    }
  | { readonly status: "cancelled"; readonly result?: undefined; readonly error?: undefined }
);

/** Options of `startTask`. */
export interface StartOptions<T = TaskDefinition> {
  /** The entity's method that receives the outcome, exactly once. Without it, a failed task is parked. */
  done?: (outcome: Outcome<T>) => unknown;
  /** Distinguishes an entity's tasks of the same name. */
  label?: string;
}

/** The input and options of `startTask`. The input is optional if the task needs none. */
export type StartArguments<T> = unknown extends T
  ? any[]
  : undefined extends Types<T>["input"]
    ? [input?: Types<T>["input"], options?: StartOptions<T>]
    : [input: Types<T>["input"], options?: StartOptions<T>];

/**
 * Declares a task. Export it from a file that the worker loads, and start it with {@link Entity.startTask}.
 *
 * ```ts
 * export const reply = task({ attempts: 3 }, async (text: string, t: Task<string>) => {
 *   for await (const token of llm(text, t.signal)) t.emit(token);
 * });
 * ```
 *
 * Errors and timeouts are retried with backoff. A rejection such as `failedPrecondition()` is final.
 */
export function task<Input = any, Result = void, Item = any>(
  run: (input: Input, t: Task<Item>) => Result | PromiseLike<Result>,
): TaskDefinition<Input, Result, Item>;
export function task<Input = any, Result = void, Item = any>(
  options: TaskOptions,
  run: (input: Input, t: Task<Item>) => Result | PromiseLike<Result>,
): TaskDefinition<Input, Result, Item>;
export function task(first: TaskOptions | TaskDefinition["run"], second?: TaskDefinition["run"]): TaskDefinition {
  const [options, run] = typeof first === "function" && second === undefined ? [{}, first] : [first, second];
  if (typeof options !== "object" || typeof run !== "function")
    throw new TypeError("expected task(options, async (input, t) => { … })");
  if (run.constructor.name.includes("Generator"))
    throw new TypeError("a task cannot be a generator: use t.emit(item) instead of yield");
  checkOptions(TASK, options);
  for (const [name, max] of Object.entries(LIMITS)) checkLimit(name, Reflect.get(options, name), max);
  if (options.input !== undefined && !("~standard" in Object(options.input)))
    throw new TypeError("the task option `input` must be a Standard Schema, such as one of Zod or Valibot");
  const site = (util as Partial<typeof util>).getCallSites?.(2, { sourceMap: false })[1]; // clients also run in Deno and Bun
  return Object.defineProperties(
    { name: options.name, options, run },
    { [BRAND]: { value: true }, [SITE]: { value: site } },
  );
}

/** The checks of the tasks that a worker or a World has loaded. `undefined` if a task has a schema, or no types. */
export const inputs = new WeakMap<TaskDefinition, TypedInput | undefined>();

/** Returns the call of {@link task} that has created a task. Lines and columns start at 0. */
export function siteOf(
  task: TaskDefinition,
): { scriptId: string; lineNumber: number; columnNumber: number } | undefined {
  const site = Reflect.get(task, SITE) as util.CallSiteObject | undefined;
  return site && { scriptId: site.scriptId, lineNumber: site.lineNumber - 1, columnNumber: site.columnNumber - 1 };
}

function checkLimit(name: string, value: number | undefined, max: number): void {
  if (value === undefined) return;
  if (typeof value !== "number" || !Number.isInteger(value) || value < 1 || value > max)
    throw new TypeError(`the task option \`${name}\` is ${String(value)}: expected an integer from 1 to ${max}`);
}

/** Returns whether a value was created by {@link task}. */
export function isTask(value: unknown): value is TaskDefinition {
  return typeof value === "object" && value !== null && Object.hasOwn(value, BRAND);
}
