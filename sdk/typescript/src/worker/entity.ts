/** The base class of entities: what a handler can know, and do. */
import { createHash } from "node:crypto";
import type { Refused } from "../errors.ts";
import type { StandardSchema } from "../schemas.ts";
import type { Keep, KindClass, Proxy, Receiver, Terms } from "../types.ts";
import { write } from "../values.ts";
import type { Caller } from "./caller.ts";
import { requestOf, standIn } from "./calls.ts";
import { writeLine } from "./frames.ts";
import { kindOf } from "./kinds.ts";
import { type Call, Turn } from "./turn.ts";

/** A class of entities as this package has it. */
export type EntityClass = typeof Entity;

/** When a reminder is due: `at` a time, or `after` a while from now. */
export interface When {
  /** In ms since 1970, or a `Date`. */
  at?: number | Date;
  /** In ms from now. */
  after?: number;
  /** Again each period, in ms. */
  every?: number;
  /** Says what follows if periods were missed: one call for all of them, a call for each, or none. [`"once"`] */
  catchUp?: "once" | "each" | "skip";
  /** Tells this reminder from others of the same method. */
  label?: string;
}

/** A message of `send` that was refused for good. */
export interface GivenUp {
  kind: string;
  id: string;
  method: string;
  status: string;
  text: string;
}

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
 * Something with a name, a state and methods, such as `venue/opera`.
 *
 *     export class Counter extends Entity {
 *       static override calls = { add: "durable" } satisfies Calls<Counter>;
 *       value = 0;
 *       add({ by }: { by: number }) {
 *         this.value += by;
 *         return this.value;
 *       }
 *     }
 *
 * The fields are the state, and begin as the class says. What is in `calls` can be called from outside. The class
 * `LineItem` is the kind `line_item`, and `bookSeat` is `book_seat` to callers.
 *
 * There are no locks, as an entity runs one call at a time. A handler may run more than once, but takes effect once. If
 * it throws, nothing has happened.
 */
export class Entity {
  /** The methods that others can call, and how safe each change is: see {@link Calls}. */
  static readonly calls: {
    readonly [method: string]: Keep | readonly [Keep, StandardSchema<any, any>] | Terms | undefined;
  } = {};
  /** The kind's name, if it is not that of the class. */
  static readonly kind?: string;
  /** Raise it when older programs would misread the state: see {@link Entity.upgrade}. [0] */
  static readonly version: number = 0;
  /** The schema of what {@link Entity.publish} publishes on the entity's own topic. */
  static readonly events?: StandardSchema<any, any>;
  /** The schema by which states from outside are judged. [each field has the type of its first value] */
  static readonly stateSchema?: StandardSchema<any, any>;
  /** How long an unused entity stays in memory, in ms. [30 minutes] */
  static readonly idle?: number;
  /** How long a `"soon"` change may wait until it is saved, in ms. [30 s] */
  static readonly persistInterval?: number;
  /** How many calls may wait for one entity. [1000] */
  static readonly mailboxMax?: number;
  /** How long replies are remembered for retries, in ms. [10 minutes] */
  static readonly requestWindow?: number;
  /** How many replies are remembered. */
  static readonly requestIdsMax?: number;

  readonly #turn: Turn = next?.take(this) ?? Turn.byHand(this);

  get #live(): Turn {
    return this.#turn.of(this);
  }

  // ---- the call under way ----

  /** The entity's id: `opera` of `venue/opera`. */
  get id(): string {
    return this.#turn.id;
  }

  /** The time of the call, in ms since 1970. Handlers use no other clock. */
  get now(): number {
    return this.#live.call[3];
  }

  /** Whether this node may have run this call before, without effect. */
  get again(): boolean {
    return this.#live.again;
  }

  /**
   * A name for this call, the same if it runs again.
   *
   * Effects outside, such as a payment, can happen twice. Services that take an idempotency key have them once.
   */
  get key(): string {
    const name = `${kindOf(this.constructor as EntityClass).name}/${this.id} ${this.#live.call[4]}`;
    return createHash("sha256").update(name).digest("hex").slice(0, 32);
  }

  /**
   * The caller: `this.caller.name`, which is `""` if nobody is known.
   *
   * Messages, questions and reminders of a handler are on behalf of its caller: their methods see him, with `onBehalf`.
   * Timers, events and `onStart` have nobody.
   */
  get caller(): Caller {
    return this.#live.caller();
  }

  /** More of the call: what a reminder has missed, when the caller gives up, the trace. */
  get call(): Call {
    return this.#live.details();
  }

  // ---- other entities ----

  /**
   * Sends a message that is executed exactly once, whatever happens.
   *
   *     this.send(Guest, "ann").notify({ text: "your seat is free" });
   *
   * The message leaves when what this handler changes is committed, or `after` so many ms. Kinds that are written in
   * another language have names: `this.send("counter", "visits").add({ by: 1 })`.
   */
  send<K extends KindClass>(kind: K, id: string, options?: { after?: number }): Receiver<K>;
  send<K = any>(kind: string, id: string, options?: { after?: number }): Receiver<K>;
  send(kind: KindClass | string, id: string, { after = 0 }: { after?: number } = {}): unknown {
    const delay = wholeMs(after, "after");
    return standIn(kind, id, (to, method, request) => {
      this.#live.add(`["send",${to},"${method.outside}",${requestOf(method, request)},${delay}]`);
    });
  }

  /** Sends a message that arrives at most once, and costs less than one of {@link Entity.send}. */
  cast<K extends KindClass>(kind: K, id: string): Receiver<K>;
  cast<K = any>(kind: string, id: string): Receiver<K>;
  cast(kind: KindClass | string, id: string): unknown {
    return standIn(kind, id, (to, method, request) => {
      this.#live.add(`["cast",${to},"${method.outside}",${requestOf(method, request)}]`);
    });
  }

  /**
   * Calls another entity, for handlers that need the answer to go on.
   *
   *     const name = await this.ask(User, "ann").name();
   *
   * If it refuses, that error is thrown here. Until the answer is there, this entity takes no other calls.
   */
  ask<K extends KindClass>(kind: K, id: string, options?: { timeout?: number }): Proxy<K>;
  ask<K = any>(kind: string, id: string, options?: { timeout?: number }): Proxy<K>;
  ask(kind: KindClass | string, id: string, { timeout = 5000 }: { timeout?: number } = {}): unknown {
    const limit = wholeMs(timeout, "timeout");
    return standIn(kind, id, (to, method, request) =>
      this.#live.ask(to, method.outside, requestOf(method, request), limit),
    );
  }

  // ---- later ----

  /**
   * Has a method of this entity called at a time, wherever the entity is by then.
   *
   *     this.remind(this.lapse, { after: 15 * 60_000 });
   *     this.remind(this.report, { at: midnight, every: 24 * 3_600_000 }, { to: "ann" });
   *
   * The same method again moves the reminder; with a `label` there can be several. What the method changes is committed
   * together with the reminder, so it takes effect exactly once.
   */
  remind(method: () => unknown, when: When): void;
  remind<R>(method: (request: R) => unknown, when: When, request: R): void;
  remind(method: (request: any) => unknown, when: When, request?: unknown): void {
    const name = planName(this, method, when.label);
    const every = wholeMs(when.every ?? 0, "every");
    if (when.at !== undefined && when.after !== undefined) throw new TypeError("specify `at` or `after`, not both");
    if (when.at === undefined && when.after === undefined && every === 0) {
      throw new TypeError("missing time: specify { at: … }, { after: … } or { every: … }");
    }
    const due = when.at === undefined ? this.now + wholeMs(when.after ?? every, "after") : wholeMs(when.at, "at");
    const what = write(request, "the request of a reminder");
    this.#live.add(`["remind",${name},${due},${every},${write(when.catchUp ?? "once", "`catchUp`")},${what}]`);
  }

  /** Cancels a reminder. */
  forget(method: (request: any) => unknown, label?: string): void {
    this.#live.add(`["forget",${planName(this, method, label)}]`);
  }

  /**
   * Has a method of this entity called in a while, if the entity is still in memory then.
   *
   *     this.startTimer(this.tick, { after: 250 });
   *
   * Costs less than {@link Entity.remind}. The same method again moves the timer; with a `label` there can be several.
   */
  startTimer(method: () => unknown, when: { after: number; label?: string }): void;
  startTimer<R>(method: (request: R) => unknown, when: { after: number; label?: string }, request: R): void;
  startTimer(method: (request: any) => unknown, when: { after: number; label?: string }, request?: unknown): void {
    const name = planName(this, method, when.label);
    this.#live.add(`["timer",${name},${wholeMs(when.after, "after")},${write(request, "the request of a timer")}]`);
  }

  /** Cancels a timer. */
  stopTimer(method: (request: any) => unknown, label?: string): void {
    this.#live.add(`["timer",${planName(this, method, label)},null,null]`);
  }

  // ---- topics ----

  /** Tells an event to all who watch this entity, `venue:opera`, or another topic. */
  publish(event: unknown, topic?: string): void {
    if (topic === undefined) kindOf(this.constructor as EntityClass).checkEvent(event);
    this.#live.add(`["publish",${write(topic, "a topic")},${write(event, "event")}]`);
  }

  /**
   * Has {@link Entity.onEvent} called for events of a topic, while the entity is in memory. So `onStart` is the place to
   * subscribe.
   */
  subscribe(topic: string): void {
    this.#live.add(`["subscribe",${write(topic, "a topic")}]`);
  }

  /** Hears no more of a topic. */
  unsubscribe(topic: string): void {
    this.#live.add(`["unsubscribe",${write(topic, "a topic")}]`);
  }

  // ---- answers that come later ----

  /**
   * Answers this call later, from another method.
   *
   *     this.waiting.push(this.call.number);
   *     return this.later<string>();
   *
   * Then `this.answer(number, reply)` answers it, or `this.refuse(number, notFound("…"))`.
   */
  later<T = void>(): T {
    this.#live.add('["later"]');
    return undefined as T;
  }

  /** Answers a call that was put off. If nobody waits any more, nothing happens. */
  answer(number: number, reply?: unknown): void {
    this.#live.add(`["answer",${write(number, "the number of a call")},${write(reply, "an answer")}]`);
  }

  /** Refuses a call that was put off. */
  refuse(number: number, why: Refused): void {
    const [status, text] = [why.status, why.message].map(writeLine);
    this.#live.add(`["refuse",${write(number, "the number of a call")},${status},${text}]`);
  }

  // ---- the entity's life ----

  /** Saves the entity, and takes it out of memory, after this call. */
  stop(): void {
    this.#live.add('["stop"]');
  }

  /** Ends the entity, if this call is not refused. The next one begins anew. */
  delete(): void {
    this.#live.delete();
  }

  // ---- methods that a class may have ----

  /** Runs when the entity has come into memory: the place for timers and {@link Entity.subscribe}. */
  onStart(): void {}

  /**
   * Runs when `troupe import` has given the entity its state: the place for {@link Entity.remind}. It can change fields, and
   * refuse the state by throwing; it can neither send nor publish.
   */
  onTaken(..._none: any[]): unknown {
    return undefined;
  }

  /**
   * Runs when the entity's rows in tables have changed: the place to publish what is new. `before` is an object of this class,
   * with the fields as they were.
   */
  onReread(_before: any, ..._none: any[]): unknown {
    return undefined;
  }

  /** Runs for each event of a topic that the entity subscribes to. */
  onEvent(_topic: string, _event: any): unknown {
    return undefined;
  }

  /** Runs when an entity has refused a message of {@link Entity.send} for good. */
  onGivenUp(_message: GivenUp): unknown {
    return undefined;
  }

  /**
   * Returns what others can read without running the entity, and what watchers get first. The node has it anew after each
   * call that changes something.
   */
  view(): unknown {
    return undefined;
  }

  /** Returns a state, saved by a class of an older `version`, as this class has it. */
  static upgrade(state: any, _version: number): any {
    return state;
  }
}

/** Returns a time or a duration as the node has it. Throws a TypeError if it is none. */
function wholeMs(ms: number | Date, name: string): number {
  const whole = Math.round(Number(ms));
  if (!(whole >= 0 && whole <= Number.MAX_SAFE_INTEGER))
    throw new TypeError(`\`${name}\` is ${String(ms)}: expected a time in ms`);
  return whole;
}

/** Returns the name, as JSON, of a reminder or timer that calls a method of an entity. */
function planName(entity: Entity, method: Function, label = ""): string {
  const own = kindOf(entity.constructor as EntityClass).own(method?.name ?? "");
  if (own === undefined || Reflect.get(entity, own.name) !== method)
    throw new TypeError("expected a method of this entity, such as this.lapse");
  return write(label === "" ? own.name : `${own.name} ${label}`, "a label");
}
