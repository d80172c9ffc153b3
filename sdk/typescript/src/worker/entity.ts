/** The base class of entities: what a handler can know, and do. */
import { createHash } from "node:crypto";
import { BadValue } from "../badvalue.ts";
import type { Refused } from "../errors.ts";
import { checkOptions, checkOptionsIfObject } from "../options/check.ts";
import { REMIND, SEND, START_TASK, TIMER, UNDELAYED, WHICH_TASK } from "../options/entities.ts";
import type { StandardSchema } from "../schemas.ts";
import { checkInput } from "../tasks/input.ts";
import { nameOf } from "../tasks/naming.ts";
import type { StartArguments, StartOptions, TaskDefinition } from "../tasks/task.ts";
import type { InternalProxy, Keep, KindClass, Receiver, Terms } from "../types.ts";
import { write } from "../values.ts";
import type { Caller } from "./caller.ts";
import { askStandIn, requestOf, standIn } from "./calls.ts";
import { wholeMs } from "./frames.ts";
import { kindOf } from "./kinds.ts";
import { writeRefusal } from "./refusals.ts";
import { type Call, Turn } from "./turn.ts";

/** A class of entities as this package has it. */
export type EntityClass = typeof Entity;

/** A reminder's schedule: `at` a time, `after` a delay, or by `cron`. */
export interface When {
  /** The due time. Numbers are ms since the Unix epoch. */
  at?: number | Date;
  /** The delay from now, in ms. */
  after?: number;
  /** The repeat period, in ms. */
  every?: number;
  /** A five-field cron schedule, such as `"0 7 * * 1"` for Mondays at 07:00. */
  cron?: string;
  /** The IANA time zone of `cron`, such as `"Europe/Berlin"`. Default: `"UTC"`. */
  zone?: string;
  /** How to handle missed periods: one call for all, one call for each, or no call. Default: `"once"`. */
  catchUp?: "once" | "each" | "skip";
  /** Distinguishes reminders that use the same method. Up to 255 bytes. */
  label?: string;
}

/** A `send` message that was permanently rejected. */
export interface GivenUp {
  kind: string;
  id: string;
  method: string;
  status: string;
  text: string;
  /** The message's request, if it had one. */
  request?: any;
  /** The code of the recipient's refusal, if it gave one. */
  code?: string;
  /** The data of the recipient's refusal, if it gave any. */
  data?: any;
}

const LABEL_BYTES_MAX = 255;
const EARLIEST = Date.UTC(1973, 0);

let next: Turn | undefined; // of the entity that is made next

/** Makes an entity, which takes part in a turn from its first field on. */
export function begin(cls: EntityClass, turn: Turn): Entity {
  next = turn;
  try {
    return new cls();
  } finally {
    next = undefined;
  }
}

/**
 * The base class for entities. An entity has a name, such as `venue/opera`, a state and methods.
 *
 * ```ts
 * export class Counter extends Entity {
 *   static override calls = { add: "durable" } satisfies Calls<Counter>;
 *   value = 0;
 *   add({ by }: { by: number }) {
 *     this.value += by;
 *     return this.value;
 *   }
 * }
 * ```
 *
 * The fields are the state, and their initializers define a new entity. Clients can call the methods listed in `calls`.
 * Callers see the class `LineItem` as the kind `line_item`, and the method `bookSeat` as `book_seat`.
 *
 * An entity runs one call at a time, so it needs no locks. A handler can run more than once, but only one run changes
 * the entity. If it throws, its state changes, messages and events are discarded. Completed `ask` calls and external
 * side effects remain.
 */
export class Entity {
  /** The callable methods and their durability. See {@link Calls}. */
  static readonly calls: {
    readonly [method: string]: Keep | readonly [Keep, StandardSchema<any, any>] | Terms | undefined;
  } = {};
  /** The kind's name. Default: the class name in snake case. */
  static readonly kind?: string;
  /** The state version. Increase it when older code would misread the state. See {@link Entity.upgrade}. Default: 0. */
  static readonly version: number = 0;
  /**
   * The old name of each renamed field, such as `{ funds: "cents" }`. The field is still stored under that name. List the
   * stored fields that a class no longer needs as `static removed = ["cents"]`.
   */
  static readonly renamed?: Readonly<Record<string, string>>;
  /**
   * A method `upgradeEntry(name, value, version)` that returns the current form of an entry written by an older
   * `version`. `name` is the table's or log's field. It runs on each read; the saved entry does not change.
   */
  static readonly upgradeEntry?: (name: any, value: any, version: number) => unknown;
  /** The schema of the events that {@link Entity.publish} publishes on the entity's own topic. */
  static readonly events?: StandardSchema<any, any>;
  /** The schema that validates external states. Default: each field must have the type of its initial value. */
  static readonly stateSchema?: StandardSchema<any, any>;
  /** How long an idle entity stays in memory, in ms. Default: 30 minutes. */
  static readonly idle?: number;
  /** The maximum delay before a `"soon"` change is saved, in ms. Default: 30 seconds. */
  static readonly persistInterval?: number;
  /** The maximum number of queued calls per entity. Default: 65535. */
  static readonly mailboxMax?: number;
  /** How long replies are remembered for retries, in ms. Busy entities forget sooner. Default: 10 minutes. */
  static readonly requestWindow?: number;
  /** The maximum number of replies remembered for retries. */
  static readonly requestIdsMax?: number;

  readonly #turn: Turn = next?.take(this) ?? Turn.byHand(this);

  get #live(): Turn {
    const turn = this.#turn.of(this);
    if (turn.isInIndex)
      throw new TypeError(
        'the getters of an index can only read the fields and `id`: for the caller, use a "read" method',
      );
    if (turn.isInRoles)
      throw new TypeError("`roles` can only read its arguments, the fields, the collections and `id`");
    return turn;
  }

  /** The turn, for what concerns one caller. */
  #personal(member: string): Turn {
    const turn = this.#live;
    if (turn.isInView)
      throw new TypeError(
        `${this.constructor.name}.view cannot use \`${member}\`, because all clients get the same view: use a "read" method`,
      );
    return turn;
  }

  // ---- the call under way ----

  /** The entity's ID, such as `opera` in `venue/opera`. */
  get id(): string {
    return this.#turn.id;
  }

  /** The time of the call, in ms since the Unix epoch. Use this instead of the system clock. */
  get now(): number {
    return this.#live.call.now;
  }

  /**
   * Whether this call may have run before without taking effect, on any node.
   *
   * The flag can be true on a first run, for example if the caller gave an idempotency key.
   */
  get again(): boolean {
    return this.#live.again || this.#live.call.extra.again === true;
  }

  /**
   * An identifier for this call that stays the same if the call runs again.
   *
   * External side effects, such as payments, can happen twice. Pass this value to external services as their
   * idempotency key.
   */
  get key(): string {
    const { call, scope } = this.#live;
    const name = `${kindOf(this.constructor as EntityClass).name}/${this.id} ${call.random}${scope}`;
    return createHash("sha256").update(name).digest("hex").slice(0, 32);
  }

  /**
   * The caller's identity. `this.caller.name` is `""` for an anonymous caller.
   *
   * Messages, `ask` calls and reminders inherit the handler's caller, with `onBehalf` set. Timers, events and `onStart`
   * have no caller. In `view` and in the getters of an index, this member throws.
   */
  get caller(): Caller {
    return this.#personal("caller").caller();
  }

  /** Details of the current call, such as missed periods, the deadline and the trace. */
  get call(): Call {
    return this.#personal("call").details(this);
  }

  // ---- other entities ----

  /**
   * Sends a durable message that takes effect exactly once. See docs/guarantees.md for exceptions.
   *
   * ```ts
   * this.send(Guest, "ann").notify({ text: "your seat is free" });
   * ```
   *
   * The message is sent once this handler's changes are committed. `after` delays it, in ms. Address kinds in other
   * languages by name: `this.send("counter", "visits").add({ by: 1 })`.
   */
  send<K extends KindClass>(kind: K, id: string, options?: { after?: number }): Receiver<K>;
  send<K = any>(kind: string, id: string, options?: { after?: number }): Receiver<K>;
  send(kind: KindClass | string, id: string, options: { after?: number } = {}): unknown {
    checkOptions(SEND, options);
    const { after = 0 } = options;
    const delay = wholeMs(after, "after");
    return standIn(kind, id, (to, method, request) => {
      this.#live.add(`["send",${to},"${method.outside}",${requestOf(method, request)},${delay}]`);
    });
  }

  /** Sends a message that arrives at most once. Cheaper than {@link Entity.send}. */
  cast<K extends KindClass>(kind: K, id: string): Receiver<K>;
  cast<K = any>(kind: string, id: string): Receiver<K>;
  cast(kind: KindClass | string, id: string, options?: unknown): unknown {
    checkOptionsIfObject(UNDELAYED, options);
    return standIn(kind, id, (to, method, request) => {
      this.#live.add(`["cast",${to},"${method.outside}",${requestOf(method, request)}]`);
    });
  }

  /**
   * Calls another entity and returns its reply.
   *
   * ```ts
   * const name = await this.ask(User, "ann").name();
   * ```
   *
   * A rejection is thrown here. This entity handles no other calls while it waits. A completed call is not rolled back
   * if this handler fails later.
   */
  ask<K extends KindClass>(kind: K, id: string, options?: { timeout?: number }): InternalProxy<K>;
  ask<K = any>(kind: string, id: string, options?: { timeout?: number }): InternalProxy<K>;
  ask(kind: KindClass | string, id: string, options?: { timeout?: number }): unknown {
    return askStandIn(kind, id, options, (...call) => this.#live.ask(...call));
  }

  // TypeScript checks an override against overloads with their type parameters as `any`. So an author's own `also`,
  // `startTask` or `cancelTask` may have any parameters.

  /**
   * Adds a call to this handler's transaction: the changes of both entities are committed together, or not at all.
   *
   * ```ts
   * this.also(Wallet, user).take({ cents: 900 });
   * ```
   *
   * The other method runs after this handler returns, and its reply is dropped. If it throws, everything is rolled
   * back, and the caller gets its error with `refusedBy` set. Address kinds in other languages by name.
   *
   * Available in callable methods that are not `"read"`, and in reminders. A transaction has up to 16 entities, each at
   * most once. Its handlers cannot use deferred replies. They can `ask` only methods that read, and only before `also`;
   * such a read is not part of the transaction.
   */
  also<K extends KindClass>(kind: K, ...id: unknown extends K ? any[] : [id: string]): Receiver<K>;
  also<K = any, N extends string = string>(kind: N, ...id: unknown extends N ? any[] : [id: string]): Receiver<K>;
  also(kind: KindClass | string, id: string, options?: unknown): unknown {
    checkOptionsIfObject(UNDELAYED, options);
    return standIn(kind, id, (to, method, request) => {
      this.#live.also(to, method.outside, requestOf(method, request));
    });
  }

  // ---- tasks ----

  /**
   * Starts a task once this handler's changes are committed. The entity keeps handling calls while the task runs.
   *
   * ```ts
   * this.startTask(reply, { text }, { done: this.replied });
   * ```
   *
   * The call fails with `ALREADY_EXISTS` if the entity already has this task with the same `label`. Address the tasks of
   * other workers by name.
   */
  startTask<T extends string>(name: T, ...rest: StartArguments<T>): void;
  startTask<T extends TaskDefinition>(task: T, ...rest: StartArguments<T>): void;
  startTask(task: TaskDefinition | string, input?: unknown, options: StartOptions = {}): void {
    checkOptions(START_TASK, options);
    const { done, label = "" } = options;
    const which = `${taskName(this.#live, task)},${writeText(label, "a label")}`;
    const method = done === undefined ? "null" : planName(this, done);
    const json = write(input, "the input of a task");
    checkInput(task, input);
    this.#live.add(`["task",${which},${json},${method}]`);
  }

  /** Cancels a task, if it exists. Its `done` method gets the status `"cancelled"`, unless the task finished first. */
  cancelTask<T extends string>(name: T, ...rest: unknown extends T ? any[] : [options?: { label?: string }]): void;
  cancelTask<T extends TaskDefinition>(
    task: T,
    ...rest: unknown extends T ? any[] : [options?: { label?: string }]
  ): void;
  cancelTask(task: TaskDefinition | string, options: { label?: string } = {}): void {
    checkOptions(WHICH_TASK, options);
    this.#live.add(`["cancel_task",${taskName(this.#live, task)},${writeText(options.label ?? "", "a label")}]`);
  }

  // ---- later ----

  /**
   * Schedules a durable call to a method of this entity, on whichever node owns it by then.
   *
   * ```ts
   * this.remind(this.lapse, { after: 15 * 60_000 });
   * this.remind(this.report, { at: midnight, every: 24 * 3_600_000 }, { to: "ann" });
   * this.remind(this.digest, { cron: "0 7 * * 1", zone: "Europe/Berlin" });
   * ```
   *
   * Scheduling the same method again replaces the reminder, unless the `label` differs. The method's changes are
   * committed together with the reminder, so it takes effect exactly once.
   */
  remind(method: () => unknown, when: When): void;
  remind<R>(method: (request: R) => unknown, when: When, request: R): void;
  remind(method: (request: any) => unknown, when: When, request?: unknown): void {
    checkOptions(REMIND, when);
    const name = planName(this, method, when.label);
    const rest = `${write(when.catchUp ?? "once", "`catchUp`")},${write(request, "the request of a reminder")}`;
    checkPlanned(this.#live, method, request);
    if (when.cron !== undefined) {
      this.#live.add(scheduleEffect(name, when, rest));
      return;
    }
    if (when.zone !== undefined) throw new TypeError("`zone` applies only to `cron`");
    const every = wholeMs(when.every ?? 0, "every");
    if (when.at !== undefined && when.after !== undefined) throw new TypeError("specify `at` or `after`, not both");
    if (when.at === undefined && when.after === undefined && every === 0) {
      if (when.every !== undefined) throw new BadValue("`every` must be at least 1 ms");
      throw new TypeError("missing time: specify { at: … }, { after: … }, { every: … } or { cron: … }");
    }
    const due = when.at === undefined ? this.now + wholeMs(when.after ?? every, "after") : dueTime(when.at);
    const fixed = this.#live.call.type === "start" ? `,${when.at !== undefined}` : "";
    this.#live.add(`["remind",${name},${due},${every},${rest}${fixed}]`);
  }

  /** Cancels a reminder. */
  forget(method: (request: any) => unknown, label?: string): void {
    this.#live.add(`["forget",${planName(this, method, label)}]`);
  }

  /**
   * Schedules a method call that runs only if the entity is still in memory.
   *
   * ```ts
   * this.startTimer(this.tick, { after: 250 });
   * ```
   *
   * Cheaper than {@link Entity.remind}. Scheduling the same method again replaces the timer, unless the `label`
   * differs.
   */
  startTimer(method: () => unknown, when: { after: number; label?: string }): void;
  startTimer<R>(method: (request: R) => unknown, when: { after: number; label?: string }, request: R): void;
  startTimer(method: (request: any) => unknown, when: { after: number; label?: string }, request?: unknown): void {
    checkOptions(TIMER, when);
    const name = planName(this, method, when.label);
    const json = write(request, "the request of a timer");
    checkPlanned(this.#live, method, request);
    this.#live.add(`["timer",${name},${wholeMs(when.after, "after")},${json}]`);
  }

  /** Cancels a timer. */
  stopTimer(method: (request: any) => unknown, label?: string): void {
    this.#live.add(`["timer",${planName(this, method, label)},null,null]`);
  }

  // ---- topics ----

  /** Publishes an event to this entity's topic, such as `venue:opera`, or to `topic`. */
  publish(event: unknown, topic?: string): void {
    if (topic === undefined) kindOf(this.constructor as EntityClass).checkEvent(event);
    this.#live.add(`["publish",${write(topic, "a topic")},${write(event, "event")}]`);
  }

  /**
   * Delivers a topic's events to {@link Entity.onEvent} while the entity is in memory. Subscriptions are not saved, so
   * subscribe in `onStart`.
   */
  subscribe(topic: string): void {
    this.#live.add(`["subscribe",${write(topic, "a topic")}]`);
  }

  /** Unsubscribes from a topic. */
  unsubscribe(topic: string): void {
    this.#live.add(`["unsubscribe",${write(topic, "a topic")}]`);
  }

  // ---- answers that come later ----

  /**
   * Defers the reply to this call, so that another method can send it.
   *
   * ```ts
   * this.waiting.push(this.call.number);
   * return this.later<string>();
   * ```
   *
   * Complete the call with `this.answer(number, reply)` or `this.refuse(number, notFound("…"))`.
   */
  later<T = void>(): T {
    this.#live.forbidTransaction("later");
    this.#live.add('["later"]');
    return undefined as T;
  }

  /** Sends the reply to a deferred call. Ignored if the caller is no longer waiting. */
  answer(number: number, reply?: unknown): void {
    this.#live.forbidTransaction("answer");
    this.#live.add(`["answer",${write(number, "the number of a call")},${write(reply, "an answer")}]`);
  }

  /** Rejects a deferred call. */
  refuse(number: number, why: Refused): void {
    this.#live.forbidTransaction("refuse");
    if (this.#live.isByHand) return;
    this.#live.add(`["refuse",${write(number, "the number of a call")},${writeRefusal(why)}]`);
  }

  // ---- the entity's life ----

  /** Unloads the entity after this call, saving it first. */
  stop(): void {
    this.#live.add('["stop"]');
  }

  /** Deletes the entity if this call succeeds. The next call starts with a new state. */
  delete(): void {
    this.#live.delete();
  }

  // ---- methods that a class may have ----

  /**
   * Runs when the entity is loaded. Start timers and call {@link Entity.subscribe} here.
   *
   * The hook never creates the entity: its reminders, messages and tasks wait for the first write.
   */
  onStart(): void {}

  /**
   * Runs after `troupe import` sets the entity's state. Call {@link Entity.remind} here.
   *
   * The hook can change fields, or reject the state by throwing. It cannot send or publish.
   */
  onTaken(..._none: any[]): unknown {
    return undefined;
  }

  /**
   * Runs after the entity's table rows change. Publish the changes here.
   *
   * `before` is an instance of this class with the previous field values.
   */
  onReread(_before: any, ..._none: any[]): unknown {
    return undefined;
  }

  /** Runs for each event of a topic that the entity subscribes to. */
  onEvent(_topic: string, _event: any): unknown {
    return undefined;
  }

  /** Runs when a user starts watching this entity, with the user's name. Further tabs of that user do not count. */
  onWatch(_user: any, ..._none: any[]): unknown {
    return undefined;
  }

  /** Runs a few seconds after a user's last watch of this entity has closed. */
  onUnwatch(_user: any, ..._none: any[]): unknown {
    return undefined;
  }

  /** Runs when a recipient permanently rejects a message from {@link Entity.send}. */
  onGivenUp(_message: GivenUp): unknown {
    return undefined;
  }

  /**
   * Returns the view, which clients can read without running a method.
   *
   * Subscribers receive the view first. It is recomputed after each call that changes the state. All clients get the
   * same view, so it cannot use the caller. If it throws or exceeds 64 KiB, the call still succeeds, and the view's
   * readers get the error.
   */
  view(): unknown {
    return undefined;
  }

  /**
   * Converts a state saved by an older `version` to the current format.
   *
   * In the result, an array under a log's name is appended to that log. An object or `Map` under a table's name sets
   * its entries. Items that you leave unchanged then pass through `upgradeEntry`; see also {@link entriesOfVersion}.
   */
  static upgrade(state: any, _version: number): any {
    return state;
  }
}

/** Returns the name of a task as JSON. An entity created with `new` starts nothing, so its tasks need no name. */
function taskName(turn: Turn, task: TaskDefinition | string): string {
  return turn.isByHand ? "null" : write(nameOf(task), "a task's name");
}

/** Returns `at` in ms. A time in seconds would be early in 1970, and the reminder would fire at once. */
function dueTime(at: number | Date): number {
  const due = wholeMs(at, "at");
  if (due >= EARLIEST) return due;
  throw new BadValue(
    `\`at\` is ${due} ms, which is before 1973: multiply seconds by 1000, or use \`after\` for a delay`,
  );
}

/** Returns the effect for a reminder with `cron`. `name` and `rest` are JSON. */
function scheduleEffect(name: string, { cron, zone = "UTC", at, after, every }: When, rest: string): string {
  if ((at ?? after ?? every) !== undefined)
    throw new TypeError("`cron` cannot be combined with `at`, `after` or `every`");
  return `["schedule",${name},${writeText(cron, "`cron`")},${writeText(zone, "`zone`")},${rest}]`;
}

function writeText(text: unknown, name: string): string {
  if (typeof text !== "string") throw new TypeError(`${name} must be a string`);
  return write(text, name);
}

/** Throws if a method would refuse the request of a reminder or timer for its type. */
function checkPlanned(turn: Turn, { name }: Function, request: unknown): void {
  const method = turn.isByHand ? undefined : turn.kind.own(name);
  method?.input?.accept(request ?? undefined, (why) => new BadValue(`the request for ${method.title}: ${why}`));
}

/** Returns the name, as JSON, of a reminder or timer that calls a method of an entity. */
function planName(entity: Entity, method: Function, label: string | number = ""): string {
  const own = kindOf(entity.constructor as EntityClass).own(method?.name ?? "");
  if (own === undefined || Reflect.get(entity, own.name) !== method)
    throw new TypeError("expected a method of this entity, such as this.lapse");
  if (Object(label).toString === Object.prototype.toString)
    throw new TypeError("a label must be a string, not an object");
  const bytes = Buffer.byteLength(String(label)); // JavaScript can pass a number
  if (bytes > LABEL_BYTES_MAX) throw new BadValue(`a label has ${bytes} bytes; the limit is ${LABEL_BYTES_MAX}`);
  return write(label === "" ? own.name : `${own.name} ${label}`, "a label");
}
