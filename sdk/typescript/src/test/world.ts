/** The world of a test, and what it tells of its entities. */
import { Refused } from "../errors.ts";
import { isMiddleware, layersOf, type Middleware } from "../middleware/api.ts";
import { allowProxies, Opaque, unwrap } from "../opaque.ts";
import { checkOptions, checkOptionsIfObject } from "../options/check.ts";
import { WHICH_TASK, WORLD, WORLD_CALL, WORLD_CALLER, WORLD_PUT, WORLD_QUERY } from "../options/entities.ts";
import { idOf, otherOptions, queryOf, topicOf } from "../queries/query.ts";
import type { IndexName, Page, PageOf, QueryArguments, QueryOptions, QueryResult, RowValue } from "../queries/types.ts";
import { nameOf, nameTasks } from "../tasks/naming.ts";
import { inputs, type TaskDefinition } from "../tasks/task.ts";
import { partsOfTransaction } from "../transaction.ts";
import type { InternalProxy, KindClass, Transaction, TransactionCall, TransactionResults } from "../types.ts";
import { write } from "../values.ts";
import type { Caller } from "../worker/caller.ts";
import { standIn } from "../worker/calls.ts";
import type { Collection } from "../worker/collections/api.ts";
import type { EntityClass } from "../worker/entity.ts";
import type { Kind } from "../worker/kind.ts";
import { kindOf } from "../worker/kinds.ts";
import { parentWarnings } from "../worker/policy/parents.ts";
import { WATCHERS } from "../worker/presence.ts";
import { decodeEnding, type Message } from "../worker/protocol/messages.ts";
import { whyTooOld } from "../worker/protocol/session.ts";
import { strict } from "../worker/strict.ts";
import { applyTypes } from "../worker/typing/typing.ts";
import { Begun } from "./begun.ts";
import { allEntries, type Ask, copyEntries } from "./entries.ts";
import { Faults } from "./faults.ts";
import { Hand } from "./hand.ts";
import { type Participant, type ParticipantFailure, failEach } from "./participants.ts";
import { Program } from "./program.ts";
import { GuardedWatchers, type QueryWatcher, type Watcher } from "./watchers.ts";

/** Options for a test world. */
export interface WorldOptions {
  /** The random seed. The same seed reproduces the same run. Default: 1. */
  seed?: number;
  /** The initial time, in ms since the Unix epoch or as a `Date`. Default: an arbitrary date. */
  now?: number | Date;
  /** The tasks under their exported names: `{ reply }`, or a whole module from `import * as app`. */
  tasks?: object;
  /** The middleware. Default: what the module in `tasks` exports. */
  middleware?: Middleware;
}

/** Options for calls in a test. */
export interface CallTerms {
  /** The timeout in ms of virtual time. Default: 5000. */
  timeout?: number;
  /**
   * The caller: `"ann"`, or `{ name: "ann", claims: { shop: 7 } }`. `proof` defaults to `"jwt"`. Policies apply,
   * but no ACL. Internal methods need `{ onBehalf: true }`.
   */
  caller?: string | Partial<Caller>;
  /** If `true`, policies do not apply, as for a client with `$bypass`. Use it to set up a state. */
  trusted?: boolean;
  /** The W3C trace context of the calls. */
  traceparent?: string;
}

/** An event that an entity has published. */
export interface Published {
  /** The source entity, such as `"chat/lobby"`. */
  from: string;
  topic: string;
  event: any;
}

/** A message from one entity to another. */
export interface Sent {
  from: string;
  to: string;
  method: string;
  request: any;
  /** The caller on whose behalf the message was sent, if any. */
  onBehalfOf?: string;
}

/** A durable message that is pending or parked. */
export interface Unsent {
  to: string;
  method: string;
  request: any;
  /** The status of the last failed attempt; "OK" if none has failed. */
  status: string;
  parked: boolean;
}

/** A reminder that an entity has scheduled. */
export interface Reminder {
  /** The method name, followed by the label if there is one: `"report ann"`. */
  method: string;
  /** The due time. Numbers are ms since the Unix epoch. */
  at: number;
  /** The period in ms, or 0 for a one-time or `cron` reminder. */
  every: number;
  cron?: string;
  zone?: string;
  request: any;
  /** The caller on whose behalf the reminder was set, if any. */
  onBehalfOf?: string;
}

/** A task whose outcome has not been delivered. */
export interface PendingTask {
  name: string;
  label: string;
  key: string;
  phase: "queued" | "running" | "backoff" | "finished" | "parked";
  attempt: number;
  input: any;
  output: any[];
  /** The status of the last failed attempt; "OK" if none has failed. */
  status: string;
  /** The message of the last failed attempt, or "". */
  error: string;
  /** The caller on whose behalf the task was started, if any. */
  onBehalfOf?: string;
}

/** Returns how long a call may take, and who makes it, as JSON. */
function wordsOf(terms: CallTerms): string[] {
  checkOptions(WORLD_CALL, terms);
  const { timeout = 5000, caller = {}, trusted, traceparent } = terms;
  checkOptionsIfObject(WORLD_CALLER, caller);
  const { name, proof, claims, through, onBehalf } =
    typeof caller === "string" ? ({ name: caller } as Partial<Caller>) : caller;
  const words = [timeout, name, proof, claims, through, onBehalf, trusted, ...(traceparent ? [traceparent] : [])];
  return words.map((word) => write(word ?? null, "a caller"));
}

function behalfOf(caller: string): { onBehalfOf?: string } {
  return caller === "" ? {} : { onBehalfOf: caller };
}

/** The entity and the caller for which a proxy stands. */
interface Named {
  name: string;
  kind: Kind;
  terms: CallTerms;
}

declare const of: unique symbol;

/** The part that all entities of worlds share: nothing but their type. */
interface AnyInWorld<K = unknown> {
  readonly [of]?: K;
}

/** A proxy for calling an entity in a test world: `await opera.free()`. */
export type InWorld<K extends KindClass> = InternalProxy<K> & AnyInWorld<K>;

/**
 * A test environment that runs entities in virtual time.
 *
 * ```ts
 * const world = new World(Venue, Guest);
 * const opera = world.get(Venue, "opera");
 * await opera.book({ seat: 7, guest: "ann" });
 * await assert.rejects(opera.book({ seat: 7, guest: "bob" }), /taken/);
 * await world.advance(15 * 60_000);
 * assert.ok((await opera.free()).includes(7));
 * ```
 *
 * Entities run on a real node with an in-memory store, so commits, request IDs, reminders, restarts and moves work as
 * in production. Handlers run in the test's process, so breakpoints and mocks work. A handler's exception becomes the
 * `cause` of the error that the test receives. All work triggered by a call completes before the call returns,
 * except for tasks that wait.
 *
 * If a background handler fails, such as a reminder, the test's current operation throws the error. Closing is
 * optional, but `await world.close()` reports any remaining errors and frees memory.
 */
export class World extends Opaque {
  static {
    allowProxies(this);
  }

  readonly #kinds: ReadonlyMap<string, Kind>;
  readonly #faults = new Faults();
  readonly #program: Program;
  readonly #hand: Hand;
  readonly #names = new WeakMap<object, Named>();
  readonly #awaited: string[] = []; // calls whose answers are still to be asked for
  readonly #watchers = new GuardedWatchers((...words) => this.#tell(...words));
  #hear: (message: Message) => void = () => {};
  #last: Promise<unknown>;
  #closed = false;

  constructor(...kinds: EntityClass[]);
  constructor(options: WorldOptions, ...kinds: EntityClass[]);
  constructor(first: WorldOptions | EntityClass, ...rest: EntityClass[]) {
    checkOptionsIfObject(WORLD, first);
    const [{ seed = 1, now, tasks = {}, middleware }, kinds] =
      typeof first === "function" ? [{} as WorldOptions, [first, ...rest]] : [first, rest];
    super(`World(${kinds.map((cls) => kindOf(cls).name).join(",")})`);
    this.#kinds = new Map(kinds.map((cls) => [kindOf(cls).name, strict(kindOf(cls))]));
    for (const { warnings } of this.#kinds.values()) for (const { message } of warnings) process.emitWarning(message);
    for (const { message } of parentWarnings(this.#kinds)) process.emitWarning(message);
    const named = nameTasks(Object.entries(tasks));
    applyTypes(this.#kinds.values(), named.values());
    if (middleware !== undefined && !isMiddleware(middleware))
      throw new TypeError("the World option `middleware` expects the result of middleware(…)");
    this.#program = new Program(["--seed", String(seed), ...(now === undefined ? [] : ["--now", String(Number(now))])]);
    this.#last = this.#answer(); // the world's answer to hello
    this.#hand = new Hand(this.#kinds, this.#program.connection, this.#faults, (message) => this.#hear(message));
    this.#hand.layers = this.#hand.tasks.layers = layersOf(middleware ? [middleware] : Object.values(tasks));
    for (const [name, task] of named) this.#declare(name, task);
  }

  // ---- commands ----

  /** Waits for the next answer of the world. */
  async #answer(): Promise<any> {
    const answer = new Promise<any>((resolve, reject) => {
      this.#hear = (message) => {
        if (message.type === "result") resolve(message.value);
        else if (message.type === "welcome" && whyTooOld(message.features))
          reject(new Error(whyTooOld(message.features)));
        else if (message.type === "welcome") resolve(undefined);
        else if (message.type === "error") reject(new Error(message.text));
        else if (message.type === "refused") reject(new Error(`troupe-world: ${message.reason}`));
        else if (message.type === "mistake") this.#faults.add("an error", message.text, undefined);
        else if (message.type === "logged") this.#faults.addLogged(message.text);
      };
    });
    this.#program.busy(true);
    try {
      return await Promise.race([answer, this.#program.ended.then((why) => Promise.reject(new Error(why)))]);
    } finally {
      this.#program.busy(false);
    }
  }

  /** Has the world do something after all that it was told before, and returns the result. Arguments are JSON. */
  #tell(command: string, ...words: (string | undefined)[]): Promise<any> {
    if (this.#hand.isAtWork) {
      throw new Error("an entity method cannot use the test world; use this.send or this.ask to reach other entities");
    }
    if (this.#closed) throw new Error("this world is closed");
    const next = this.#last.then(() => {
      const answer = this.#answer();
      this.#program.connection.send(`{"test":["${command}",${words.map((word) => word ?? "null").join() || "null"}]}`);
      return answer;
    });
    this.#last = next.catch(() => {});
    return next;
  }

  /** Does as `#tell` does, and throws what has gone wrong without anybody hearing of it. */
  async #do(command: string, ...words: (string | undefined)[]): Promise<any> {
    const result = await this.#tell(command, ...words);
    await this.#watchers.update();
    this.#faults.check(this.#awaited);
    return result;
  }

  // ---- entities ----

  /**
   * Returns a proxy for calling an entity. A rejected call keeps the handler's status and message.
   *
   * A call starts immediately and delivers its reply when awaited, so a deferred reply can wait for other calls:
   *
   * ```ts
   * const reply = room.waitForNews();
   * await room.say({ text: "hello" });
   * assert.equal(await reply, "hello");
   * ```
   */
  get<K extends KindClass>(kind: K, id: string, terms: CallTerms = {}): InWorld<K> {
    const own = this.#kinds.get(kindOf(kind).name);
    if (own === undefined || own.cls !== (kind as unknown))
      throw new Error(`this world has no ${kind.name}: new World(${kind.name}, …)`);
    const name = `${own.name}/${id}`;
    const entity = standIn(own, id, (_, { outside }, request) =>
      this.#call(name, outside, write(request, "the request"), terms),
    );
    this.#names.set(entity, { name, kind: own, terms });
    return entity as InWorld<K>;
  }

  /**
   * Runs calls as one transaction, as a client does, and returns their results in order. `ABORTED` is not retried.
   *
   * ```ts
   * const [seat] = await world.transaction((t) => [t(Venue, "opera").book(), t(Wallet, "ann").take({ cents: 900 })]);
   * ```
   */
  transaction<const List extends readonly TransactionCall[]>(
    build: (t: Transaction) => List,
    terms: CallTerms = {},
  ): Promise<TransactionResults<List>> {
    const parts = partsOfTransaction(build);
    const calls = parts.map(
      ({ entity, method, body }) => `[${write(entity, "a name")},${write(method, "a method")},${body || "null"}]`,
    );
    const titles = parts.map(({ entity, method }) => `${entity} ${method}`);
    const call = this.#call(parts[0].entity, "$transaction", `[${calls.join()}]`, terms, titles);
    return new Begun(async () => ((await call) as unknown[]).map((reply) => reply ?? undefined) as never);
  }

  /** Begins a call. `titles` names the handlers whose errors its caller will get. */
  #call(name: string, method: string, request: string, terms: CallTerms, titles = [`${name} ${method}`]): Begun<any> {
    const number = this.#tell("begin", write(name, "a name"), `"${method}"`, request, ...wordsOf(terms));
    this.#awaited.push(...titles);
    return new Begun(async () => {
      const { status, reply, cause } = decodeEnding(await this.#tell("wait", String(await number)));
      await this.#watchers.update();
      for (const title of titles) this.#awaited.splice(this.#awaited.indexOf(title), 1);
      if (status !== "OK") {
        const refusal = this.#faults.refusal(status, reply, cause);
        if (refusal.cause === undefined) this.#faults.check(this.#awaited);
        throw refusal;
      }
      this.#faults.check(this.#awaited);
      return reply ?? undefined;
    });
  }

  #named(entity: AnyInWorld): Named {
    const known = this.#names.get(unwrap(entity));
    if (known === undefined) throw new TypeError('expected an entity of this world, such as world.get(Venue, "opera")');
    return known;
  }

  #nameOf(entity: AnyInWorld | undefined): string | undefined {
    return entity === undefined ? undefined : write(this.#named(entity).name, "a name");
  }

  // ---- time ----

  /** Returns the virtual time that handlers see, in ms since the Unix epoch. */
  now(): Promise<number> {
    return this.#tell("now");
  }

  /** Advances time by `ms`, running any reminders, timers and idle timeouts that fall due. */
  async advance(ms: number): Promise<void> {
    await this.#do("advance", String(Math.round(ms)));
  }

  // ---- looking ----

  /**
   * Returns a copy of an entity's fields, including its tables and logs, as an instance of its class. A nonexistent
   * entity has the default values.
   */
  async state<K extends KindClass>(entity: AnyInWorld<K>): Promise<K["prototype"]> {
    const { name, kind } = this.#named(entity);
    const state: unknown = await this.#tell("state", write(name, "a name"));
    const made = new kind.cls();
    const { collections } = kind.fields;
    collections?.bind(made, await copyEntries(collections, this.#askEntries(name)));
    kind.fields.load(made, state as Record<string, unknown> | null);
    return made;
  }

  /** Returns all entries of a table or log, in ascending order. */
  async entries<K extends KindClass, N extends keyof K["prototype"] & string>(
    entity: AnyInWorld<K>,
    collection: N,
  ): Promise<K["prototype"][N] extends Collection<any, any, infer Entry> ? Entry[] : never> {
    const { name, kind } = this.#named(entity);
    const field = kind.fields.collections?.all.find((one) => one.name === collection);
    if (field === undefined) throw new TypeError(`${kind.cls.name} has no table or log ${collection}`);
    const all = await allEntries(field, this.#askEntries(name));
    return all.map(([key, value]) => field.entry(key, value)) as never;
  }

  #askEntries(name: string): Ask {
    return (request) => this.#call(name, "$entries", JSON.stringify(request), {});
  }

  /** Returns whether an entity has a state. */
  async exists(entity: AnyInWorld): Promise<boolean> {
    return (await this.#tell("state", this.#nameOf(entity))) !== null;
  }

  /** Returns the entity's view, or `null` if it has none yet. Rejects if it has failed. A policy applies to the proxy's caller. */
  view(entity: AnyInWorld): Promise<any> {
    const { name, terms } = this.#named(entity);
    return this.#call(name, "$view", "null", terms).then(
      (view) => view ?? null,
      (error: unknown) => {
        if (error instanceof Refused && error.status === "NOT_FOUND") return null;
        throw error;
      },
    );
  }

  /** Returns an entity's reminders, earliest first. */
  async reminders(entity: AnyInWorld): Promise<Reminder[]> {
    const all: any[] = await this.#tell("reminders", this.#nameOf(entity));
    return all
      .filter(({ name }) => name !== WATCHERS)
      .map(({ name, due_ms: at, period_ms: every, cron, zone, request, on_behalf_of: caller }) => ({
        method: name,
        at,
        every,
        ...(cron === undefined ? {} : { cron, zone }),
        request: request ?? undefined,
        ...behalfOf(caller),
      }));
  }

  /** Returns an entity's pending and parked messages. */
  async outbox(entity: AnyInWorld): Promise<Unsent[]> {
    const all: Unsent[] = await this.#tell("unsent", this.#nameOf(entity));
    return all.map(({ to, method, request, status, parked }) => ({
      to,
      method,
      request: request ?? undefined,
      status,
      parked,
    }));
  }

  /** Returns all events that entities have published, since {@link World.forget}. */
  published(): Promise<Published[]> {
    return this.#tell("published");
  }

  /** Returns all messages between entities, since {@link World.forget}. */
  async sent(): Promise<Sent[]> {
    const all: (Sent & { on_behalf_of: string })[] = await this.#tell("sent");
    return all.map(({ on_behalf_of: caller, ...message }) => ({
      ...message,
      request: message.request ?? undefined,
      ...behalfOf(caller),
    }));
  }

  /** Clears the recorded events, messages and participants. */
  async forget(): Promise<void> {
    await this.#tell("forget");
  }

  /** Publishes an event as a trusted external client would. */
  async publish(topic: string, event: unknown): Promise<void> {
    await this.#do("publish", write(topic, "a topic"), write(event, "event"));
  }

  /** Starts watching an entity as a user, which runs `onWatch`. Default: the proxy's caller. Rejects if that is denied. */
  async watch(entity: AnyInWorld, user?: string | Partial<Caller>): Promise<Watcher> {
    const { kind, terms } = this.#named(entity);
    const [, name, ...identity] = wordsOf({ caller: user ?? terms.caller ?? {} });
    const words = [this.#nameOf(entity), name];
    const number: unknown = await this.#do("watch", ...words, ...identity);
    if (kind.policy !== undefined) return this.#watchers.add(String(number), (...words) => this.#do(...words));
    let closed: Promise<unknown> | undefined;
    return {
      error: undefined,
      close: async () => {
        await (closed ??= this.#do("unwatch", ...words));
      },
    };
  }

  // ---- queries ----

  /** Returns a page of an index: `await world.query(Booking, "mine", { eq: "ann", caller: "ann" })`. Policies apply. */
  query<K extends KindClass, Name extends IndexName<K>>(
    kind: K,
    index: Name,
    ...options: QueryArguments<K, Name, CallTerms>
  ): PageOf<K, Name>;
  query<K extends string, Name extends string>(
    kind: K,
    index: Name,
    ...options: QueryArguments<K, Name, CallTerms>
  ): PageOf<K, Name>;
  async query(kind: KindClass | string, index: string, options: QueryOptions = {}): Promise<Page> {
    const query = queryOf(WORLD_QUERY, kind, index, options);
    const request = write(query.request, "the query");
    return (await this.#call(`${query.kind}/${idOf(query)}`, "$query", request, otherOptions(options))) as Page;
  }

  /** Starts a live query, with the same options as {@link World.query}. Rejects if it is invalid or denied. */
  watchQuery<K extends KindClass, Name extends IndexName<K>>(
    kind: K,
    index: Name,
    ...options: QueryArguments<K, Name, CallTerms>
  ): QueryResult<Name, Promise<QueryWatcher<RowValue<K, Name>>>>;
  watchQuery<K extends string, Name extends string>(
    kind: K,
    index: Name,
    ...options: QueryArguments<K, Name, CallTerms>
  ): QueryResult<Name, Promise<QueryWatcher<RowValue<K, Name>>>>;
  async watchQuery(kind: KindClass | string, index: string, options: QueryOptions = {}): Promise<Watcher> {
    const topic = topicOf(queryOf(WORLD_QUERY, kind, index, options));
    const [, ...identity] = wordsOf(otherOptions(options));
    const number: unknown = await this.#do("watch_query", JSON.stringify(topic), ...identity);
    return this.#watchers.add(String(number), (...words) => this.#do(...words), true);
  }

  // ---- tasks ----

  #declare(name: string, task: TaskDefinition): void {
    this.#last = this.#last.then(() => this.#hand.tasks.declare(name, task));
  }

  /** Replaces a task's function for later attempts, and keeps its options. A name stands for another worker's task. */
  stubTask<T extends TaskDefinition>(task: T | string, run: T["run"]): void {
    const name = nameOf(task);
    const stub = { name, options: typeof task === "string" ? {} : task.options, run };
    if (typeof task !== "string") {
      applyTypes([], [task]);
      inputs.set(stub, inputs.get(task));
    }
    this.#declare(name, stub);
  }

  /** Returns an entity's tasks, with their output so far. */
  async tasks(entity: AnyInWorld): Promise<PendingTask[]> {
    const all: (PendingTask & { on_behalf_of: string })[] = await this.#do("tasks", this.#nameOf(entity));
    return all.map(({ on_behalf_of: caller, ...task }) => ({
      ...task,
      input: task.input ?? undefined,
      ...behalfOf(caller),
    }));
  }

  /** Returns the output of an entity's running tasks, as a client reads it. A policy applies to the proxy's caller. */
  async output(entity: AnyInWorld): Promise<{ name: string; label: string; items: any[] }[]> {
    const { name, terms } = this.#named(entity);
    const { tasks }: { tasks: any[] } = await this.#call(name, "$output", "null", terms);
    return tasks.map(({ name, label, items }) => ({ name, label, items }));
  }

  /** Loses a running attempt, as if its worker had died. Default: the entity's first running attempt. */
  async loseAttempt(
    entity: AnyInWorld,
    task?: TaskDefinition | string,
    options: { label?: string } = {},
  ): Promise<void> {
    checkOptions(WHICH_TASK, options);
    await this.#do(
      "lose_attempt",
      this.#nameOf(entity),
      write(task && nameOf(task), "a name"),
      write(options.label, "a label"),
    );
  }

  // ---- what can go wrong ----

  /** Crashes an entity, or the node if none is given. Unsaved changes are lost. */
  async crash(entity?: AnyInWorld): Promise<void> {
    await this.#do("crash", this.#nameOf(entity));
  }

  /** Unloads an entity, or all entities, after saving. Each reloads on its next use. */
  async reload(entity?: AnyInWorld): Promise<void> {
    await this.#do("reload", this.#nameOf(entity));
  }

  /** Moves all entities to another node, including their in-memory state. */
  async move(): Promise<void> {
    await this.#do("move");
  }

  /**
   * Runs each of the next `n` calls twice, as after a worker crash.
   *
   * The first run's result is discarded. Use this to check that external side effects are deduplicated with `this.key`,
   * and that handlers keep no state outside their fields.
   */
  async repeat(n = 1): Promise<void> {
    await this.#tell("repeat", String(n));
  }

  /**
   * Drops the next `n` messages to an entity, to a kind, or to any recipient.
   *
   * Messages from `this.send` still arrive, because they are retried.
   */
  async lose(to?: AnyInWorld | EntityClass, n = 1): Promise<void> {
    await this.#tell("lose", this.#receiver(to), String(n));
  }

  /** Delays the next `n` messages by `ms`. */
  async delay(ms: number, to?: AnyInWorld | EntityClass, n = 1): Promise<void> {
    await this.#tell("delay", this.#receiver(to), String(ms), String(n));
  }

  #receiver(to: AnyInWorld | EntityClass | undefined): string | undefined {
    return typeof to === "function" ? `"${kindOf(to).name}"` : this.#nameOf(to);
  }

  /**
   * Fails the `n`-th entity whose handler succeeds in a transaction, once. The coordinator is 1; 0 cancels the failure.
   *
   * The transaction is rolled back. After `"refuse"` its caller gets `FAILED_PRECONDITION`. After `"crash"` the caller
   * gets `INTERNAL`, and the entity also loses its unsaved changes.
   */
  async failParticipant(n: number, how: ParticipantFailure = "refuse"): Promise<void> {
    await this.#tell("fail_participant", write(n, "a number"), write(how, "a failure"));
  }

  /** Returns the entities that have taken part in transactions since `failParticipant` or {@link World.forget}. */
  participants(): Promise<Participant[]> {
    return this.#tell("participants");
  }

  /**
   * Fails each participant of a transaction in turn, then lets it succeed. Returns the result of that last run.
   *
   * ```ts
   * await world.failEachParticipant(
   *   () => opera.buy({ seat: "A7", user: "ann" }),
   *   async () => assert.equal(await wallet.balance(), 1000),
   * );
   * ```
   *
   * For each participant, `action` runs once with a refusal and once with a crash. `check` runs after each of these,
   * with the participant's `kind/id`. Throws if `action` runs no transaction.
   */
  failEachParticipant<T>(
    action: () => PromiseLike<T>,
    check: (entity: string, how: ParticipantFailure) => unknown = () => {},
  ): Promise<T> {
    return failEach(this, action, check);
  }

  /** Stores a state as if the given `version` had saved it, to test `upgrade`. */
  async put(entity: AnyInWorld, state: object, options: { version?: number } = {}): Promise<void> {
    checkOptions(WORLD_PUT, options);
    const { version = 0 } = options;
    await this.#do("put_state", this.#nameOf(entity), write(state, "a state"), String(version));
  }

  // ---- states from outside ----

  /** Imports a state like `troupe import --replace` and runs `onTaken`. Rejects if the state is not accepted. */
  importState(entity: AnyInWorld, state: object): Promise<void> {
    return this.#give("import", entity, state);
  }

  /** Simulates a change to the entity's table rows and runs `onReread`. Pass `null` for deleted rows. */
  reread(entity: AnyInWorld, state: object | null): Promise<void> {
    return this.#give("reread", entity, state);
  }

  async #give(command: string, entity: AnyInWorld, state: object | null): Promise<void> {
    const { status, reply, cause } = decodeEnding(
      await this.#tell(command, this.#nameOf(entity), write(state, "a state")),
    );
    if (status !== "OK") throw this.#faults.refusal(status, reply, cause);
    this.#faults.check(this.#awaited);
  }

  // ---- the end ----

  /** Closes the world and throws any unreported error. Safe to call more than once. */
  async close(): Promise<void> {
    if (this.#closed) return;
    await this.#last;
    this.#closed = true;
    this.#watchers.clear();
    this.#program.busy(true);
    this.#program.connection.end();
    this.#hand.tasks.abortAll();
    await this.#program.ended;
    this.#faults.check([]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
