/** The world of a test, and what it tells of its entities. */
import { allowProxies, Opaque, unwrap } from "../opaque.ts";
import type { KindClass, Proxy } from "../types.ts";
import { write } from "../values.ts";
import type { Caller } from "../worker/caller.ts";
import { standIn } from "../worker/calls.ts";
import type { EntityClass } from "../worker/entity.ts";
import type { Kind } from "../worker/kind.ts";
import { kindOf } from "../worker/kinds.ts";
import { strict } from "../worker/strict.ts";
import { Begun } from "./begun.ts";
import { Faults } from "./faults.ts";
import { Hand } from "./hand.ts";
import { Program } from "./program.ts";

/** How a world begins. */
export interface WorldOptions {
  /** For all that is random: the same seed gives the same story. [1] */
  seed?: number;
  /** The time at first, in ms since 1970 or a `Date`. [some day] */
  now?: number | Date;
}

/** How a test calls an entity. */
export interface CallTerms {
  /** In ms of the world's time. [5000] */
  timeout?: number;
  /** The caller: `"ann"`, or `{ name: "ann", claims: { shop: 7 } }`. Without a `proof` he has a signed token. No ACL is asked. */
  caller?: string | Partial<Caller>;
}

/** An event that an entity has published. */
export interface Published {
  /** `"chat/lobby"` */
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
  /** The name of the caller because of whom it was sent, if there is one. */
  onBehalfOf?: string;
}

/** A call that an entity has planned. */
export interface Reminder {
  /** With the label, if there is one: `"report ann"`. */
  method: string;
  /** In ms since 1970. */
  at: number;
  /** In ms; 0: once. */
  every: number;
  request: any;
  /** The name of the caller because of whom it was set, if there is one. */
  onBehalfOf?: string;
}

/** Returns how long a call may take, and who makes it, as JSON. */
function wordsOf({ timeout = 5000, caller = {} }: CallTerms): string[] {
  const { name, proof, claims, through, onBehalf } =
    typeof caller === "string" ? ({ name: caller } as Partial<Caller>) : caller;
  return [timeout, name, proof, claims, through, onBehalf].map((word) => write(word ?? null, "a caller"));
}

function behalfOf(caller: string): { onBehalfOf?: string } {
  return caller === "" ? {} : { onBehalfOf: caller };
}

declare const of: unique symbol;

/** The part that all entities of worlds share: nothing but their type. */
interface AnyInWorld<K = unknown> {
  readonly [of]?: K;
}

/** An entity of a world. Its methods are calls: `await opera.free()`. */
export type InWorld<K extends KindClass> = Proxy<K> & AnyInWorld<K>;

/**
 * Entities of some classes, for a test, in which time passes as the test says.
 *
 *     const world = new World(Venue, Guest);
 *     const opera = world.get(Venue, "opera");
 *     await opera.book({ seat: 7, guest: "ann" });
 *     await assert.rejects(opera.book({ seat: 7, guest: "bob" }), /taken/);
 *     await world.advance(15 * 60_000);
 *     assert.ok((await opera.free()).includes(7));
 *
 * A real node keeps the entities, with a store in memory: commits, request ids, reminders, restarts and moves are those of
 * production. Handlers run in the test's own process, so breakpoints and mocks work in them, and what they throw is the
 * `cause` of what the test gets. Whatever a call has set off is over when its answer is there.
 *
 * If a handler fails that nobody has called, such as a reminder's, what the test is at throws that. A world needs no end,
 * but `await world.close()` tells of faults that came last, and frees its memory.
 */
export class World extends Opaque {
  static {
    allowProxies(this);
  }

  readonly #kinds: ReadonlyMap<string, Kind>;
  readonly #faults = new Faults();
  readonly #program: Program;
  readonly #hand: Hand;
  readonly #names = new WeakMap<object, { name: string; kind: Kind }>();
  readonly #awaited: string[] = []; // calls whose answers are still to be asked for
  #hear: (name: string, body: any) => void = () => {};
  #last: Promise<unknown>;
  #closed = false;

  constructor(...kinds: EntityClass[]);
  constructor(options: WorldOptions, ...kinds: EntityClass[]);
  constructor(first: WorldOptions | EntityClass, ...rest: EntityClass[]) {
    const [{ seed = 1, now }, kinds] =
      typeof first === "function" ? [{} as WorldOptions, [first, ...rest]] : [first, rest];
    super(`World(${kinds.map((cls) => kindOf(cls).name).join(",")})`);
    this.#kinds = new Map(kinds.map((cls) => [kindOf(cls).name, strict(kindOf(cls))]));
    for (const { warnings } of this.#kinds.values()) for (const { message } of warnings) process.emitWarning(message);
    this.#program = new Program(["--seed", String(seed), ...(now === undefined ? [] : ["--now", String(Number(now))])]);
    this.#last = this.#answer(); // the world's answer to hello
    this.#hand = new Hand(this.#kinds, this.#program.connection, this.#faults, (name, body) => this.#hear(name, body));
  }

  // ---- commands ----

  /** Waits for the next answer of the world. */
  async #answer(): Promise<any> {
    const answer = new Promise<any>((resolve, reject) => {
      this.#hear = (name, body) => {
        if (name === "result" || name === "welcome") resolve(body);
        else if (name === "error") reject(new Error(body));
        else if (name === "refused") reject(new Error(`troupe-world: ${body}`));
        else if (name === "mistake") this.#faults.add("an error", body, undefined);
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
    this.#faults.check(this.#awaited);
    return result;
  }

  // ---- entities ----

  /**
   * Returns an entity, whose methods are calls. A refusal rejects with that very status and text.
   *
   * A call begins at once, and its answer is there when it is awaited. So one that is answered later can wait for others:
   *
   *     const news = room.waitForNews();
   *     await room.say({ text: "hello" });
   *     assert.equal(await news, "hello");
   */
  get<K extends KindClass>(kind: K, id: string, terms: CallTerms = {}): InWorld<K> {
    const own = this.#kinds.get(kindOf(kind).name);
    if (own === undefined || own.cls !== (kind as unknown))
      throw new Error(`this world has no ${kind.name}: new World(${kind.name}, …)`);
    const name = `${own.name}/${id}`;
    const entity: object = standIn(own, id, (_, { outside }, request) =>
      this.#call(name, outside, write(request, "the request"), terms),
    );
    this.#names.set(entity, { name, kind: own });
    return entity as InWorld<K>;
  }

  #call(name: string, method: string, request: string, terms: CallTerms): Begun<any> {
    const title = `${name} ${method}`;
    const number = this.#tell("begin", write(name, "a name"), `"${method}"`, request, ...wordsOf(terms));
    this.#awaited.push(title);
    return new Begun(async () => {
      const [status, reply] = await this.#tell("wait", String(await number));
      this.#awaited.splice(this.#awaited.indexOf(title), 1);
      if (status !== "OK") {
        const refusal = this.#faults.refusal(status, reply);
        if (refusal.cause === undefined) this.#faults.check(this.#awaited);
        throw refusal;
      }
      this.#faults.check(this.#awaited);
      return reply ?? undefined;
    });
  }

  #named(entity: AnyInWorld): { name: string; kind: Kind } {
    const known = this.#names.get(unwrap(entity));
    if (known === undefined) throw new TypeError('expected an entity of this world, such as world.get(Venue, "opera")');
    return known;
  }

  #nameOf(entity: AnyInWorld | undefined): string | undefined {
    return entity === undefined ? undefined : write(this.#named(entity).name, "a name");
  }

  // ---- time ----

  /** Returns the time, in ms since 1970, as handlers see it. */
  now(): Promise<number> {
    return this.#tell("now");
  }

  /** Lets so many ms pass, with all that is due meanwhile: reminders, timers, idle entities. */
  async advance(ms: number): Promise<void> {
    await this.#do("advance", String(Math.round(ms)));
  }

  // ---- looking ----

  /**
   * Returns an entity's fields, in an object of its class that is the test's own. An entity that does not exist looks like a
   * new one.
   */
  async state<K extends KindClass>(entity: AnyInWorld<K>): Promise<K["prototype"]> {
    const { name, kind } = this.#named(entity);
    const state: unknown = await this.#tell("state", write(name, "a name"));
    const made = new kind.cls();
    kind.fields.load(made, state as Record<string, unknown> | null);
    return made;
  }

  /** Returns whether an entity has a state. */
  async exists(entity: AnyInWorld): Promise<boolean> {
    return (await this.#tell("state", this.#nameOf(entity))) !== null;
  }

  /** Returns what an entity shows to others, by its method `view`. `null`: nothing yet. */
  view(entity: AnyInWorld): Promise<any> {
    return this.#tell("view", this.#nameOf(entity));
  }

  /** Returns what an entity will be reminded of, the next one first. */
  async reminders(entity: AnyInWorld): Promise<Reminder[]> {
    const all: any[] = await this.#tell("reminders", this.#nameOf(entity));
    return all.map(({ name, due_ms: at, period_ms: every, request, on_behalf_of: caller }) => ({
      method: name,
      at,
      every,
      request: request ?? undefined,
      ...behalfOf(caller),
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

  /** Forgets what was published and sent. */
  async forget(): Promise<void> {
    await this.#tell("forget");
  }

  /** Publishes an event, as a program outside does. */
  async publish(topic: string, event: unknown): Promise<void> {
    await this.#do("publish", write(topic, "a topic"), write(event, "event"));
  }

  // ---- what can go wrong ----

  /** Has an entity start anew, or the node, if none is given. What was not saved is lost. */
  async crash(entity?: AnyInWorld): Promise<void> {
    await this.#do("crash", this.#nameOf(entity));
  }

  /** Saves an entity, or all, takes it out of memory, and starts it when it is next used. */
  async reload(entity?: AnyInWorld): Promise<void> {
    await this.#do("reload", this.#nameOf(entity));
  }

  /** Moves all entities to another node, with all that they have in memory. */
  async move(): Promise<void> {
    await this.#do("move");
  }

  /**
   * Has the next `n` calls run twice, as when a worker dies: the first run has no effect. So a handler that does something
   * outside can be seen to do it once, by `this.key`, and one that keeps something outside of its fields gives itself away.
   */
  async repeat(n = 1): Promise<void> {
    await this.#tell("repeat", String(n));
  }

  /**
   * Loses the next `n` messages to an entity, to a class of them, or to anybody. Those of `this.send` arrive all the same, for
   * they are sent again.
   */
  async lose(to?: AnyInWorld | EntityClass, n = 1): Promise<void> {
    await this.#tell("lose", this.#receiver(to), String(n));
  }

  /** Has the next `n` messages arrive so many ms later. */
  async delay(ms: number, to?: AnyInWorld | EntityClass, n = 1): Promise<void> {
    await this.#tell("delay", this.#receiver(to), String(ms), String(n));
  }

  #receiver(to: AnyInWorld | EntityClass | undefined): string | undefined {
    return typeof to === "function" ? `"${kindOf(to).name}"` : this.#nameOf(to);
  }

  /** Puts a state in the store, as a class of that `version` has saved it: for tests of `upgrade`. */
  async put(entity: AnyInWorld, state: object, { version = 0 }: { version?: number } = {}): Promise<void> {
    await this.#do("put_state", this.#nameOf(entity), write(state, "a state"), String(version));
  }

  // ---- states from outside ----

  /** Gives an entity a state as `troupe import --replace` does, with `onTaken`. Rejects if the state is refused. */
  importState(entity: AnyInWorld, state: object): Promise<void> {
    return this.#give("import", entity, state);
  }

  /** Gives an entity a state as changed rows of tables do, with `onReread`. `null`: the rows are gone. */
  reread(entity: AnyInWorld, state: object | null): Promise<void> {
    return this.#give("reread", entity, state);
  }

  async #give(command: string, entity: AnyInWorld, state: object | null): Promise<void> {
    const [status, text] = await this.#tell(command, this.#nameOf(entity), write(state, "a state"));
    if (status !== "OK") throw this.#faults.refusal(status, text);
    this.#faults.check(this.#awaited);
  }

  // ---- the end ----

  /** Ends the world, and throws what has gone wrong and was not told yet. This can be done more than once. */
  async close(): Promise<void> {
    if (this.#closed) return;
    await this.#last;
    this.#closed = true;
    this.#program.busy(true);
    this.#program.connection.end();
    await this.#program.ended;
    this.#faults.check([]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
