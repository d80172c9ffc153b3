/** The client for Node.js. */
import { ackOf } from "../acks.ts";
import { Unanswered } from "../errors.ts";
import { isMethodName, newHandle } from "../handle.ts";
import { kindName, snake } from "../names.ts";
import type { Watch, WatchOptions } from "../news.ts";
import { allowProxies, Opaque } from "../opaque.ts";
import type { AnyKinds, CallOptions, KindClass, Proxy as Entity } from "../types.ts";
import { write } from "../values.ts";
import { textOf } from "./address.ts";
import { answerOf, bodyOf, Call } from "./call.ts";
import { Core } from "./core.ts";
import { idOfKey } from "./idempotency.ts";
import type { ClientCallOptions, ClientOptions } from "./options.ts";
import { checkTimeout, settingsOf, type Settings } from "./settings.ts";
import { checkName, checkUser, targetOf } from "./target.ts";
import { TopicWatch } from "./watch.ts";
import { Watching } from "./watching.ts";

/** Maps the options that `asUser` passes to the user, and to the client whose connections the new one shares. */
const shared = new WeakMap<ClientOptions, { of: Client<any>; user: string }>();

/**
 * Calls a cluster. Open one client for the whole program; it need not be closed.
 *
 *     const troupe = new Client("n1:7700,n2:7700");
 *     await troupe.get(Venue, "opera").book({ seat: 7, guest: "ann" });
 *     for await (const { event } of troupe.watch("chat:lobby")) console.log(event);
 *
 * A call takes effect once, also if it has to be repeated, at another node if need be. It rejects with `Refused`, the
 * answer of a node; or with `Unanswered`.
 *
 * `Kinds` are the kinds by name, for programs that do not import their classes: an application's own type, or what
 * `troupe types --typescript` writes.
 */
export class Client<Kinds = AnyKinds> extends Opaque {
  static {
    allowProxies(this);
  }

  #settings: Settings;
  #core: Core;
  #watching: Watching;
  #user: string;

  /**
   * Prepares a client, which connects when there is something to say. `addresses` are nodes of one cluster; one is
   * enough for all calls, and more help when that one is away. [`$TROUPE_NODE`, else 127.0.0.1:7700]
   *
   * Throws if an address or a file is bad.
   */
  constructor(addresses?: string, options: ClientOptions = {}) {
    const { of, user = "" } = shared.get(options) ?? {};
    const settings = of ? of.#settings : settingsOf(addresses, options);
    super(`Client(${settings.addresses.map(textOf).join(",")}${user && ` as ${user}`})`);
    this.#settings = settings;
    this.#user = user;
    this.#core = of ? of.#core : new Core(this.#settings.addresses, this.#settings.keys, this.#settings.direct);
    this.#watching = of ? of.#watching : new Watching(this.#core);
  }

  /**
   * Returns a client whose calls and watches are made in a user's name, with his rights:
   * `await troupe.asUser("ann").get(Venue, "opera").book({ seat: 7 })`. This one needs the role `impersonate`.
   *
   * The new client costs next to nothing: it uses the connections of this one, and ends with it.
   */
  asUser(name: string): Client<Kinds> {
    checkUser(name);
    const options = {};
    shared.set(options, { of: this, user: name });
    return new Client<Kinds>(undefined, options);
  }

  /** Returns an entity, whose methods are calls: `await troupe.get(Venue, "opera").book({ seat: 7 })`. */
  get<Kind extends KindClass>(kind: Kind, id: string, options?: ClientCallOptions): Entity<Kind>;
  /** Returns an entity by the name of its kind: `await troupe.get("venue", "opera").book({ seat: 7 })`. */
  get<Name extends keyof Kinds & string>(kind: Name, id: string, options?: ClientCallOptions): Entity<Kinds[Name]>;
  get(kind: KindClass | string, id: string, options: ClientCallOptions = {}): unknown {
    const entity = `${typeof kind === "string" ? snake(kind) : kindName(kind)}/${id}`;
    const isMethod = typeof kind === "string" ? isMethodName : (name: string) => Object.hasOwn(kind.calls, name);
    return newHandle(entity, isMethod, (method, request?: unknown, more?: CallOptions) =>
      this.call(entity, method, request, { ...options, ...more }),
    );
  }

  /** Calls a method by name: `await troupe.call("venue/opera", "book", { seat: 7 })`. */
  call<Reply = any>(
    entity: string,
    method: string,
    request?: unknown,
    options: ClientCallOptions = {},
  ): Promise<Reply> {
    return this.#call(entity, method, request, options);
  }

  // Separate from `call`, which `allowProxies` replaces: `captureStackTrace` needs the function that is on the stack.
  async #call<Reply>(entity: string, method: string, request: unknown, options: ClientCallOptions): Promise<Reply> {
    const target = targetOf(entity, snake(method));
    const body = bodyOf(target, request === undefined ? "" : write(request, "the request"), ackOf(options));
    const timeout = options.timeout === undefined ? this.#settings.timeout : checkTimeout(options.timeout);
    const call = await this.#make(target, body, timeout, options);
    try {
      return answerOf(call, options.onAck) as Reply;
    } catch (error) {
      Error.captureStackTrace(error as Error, this.#call); // the author's lines
      throw error;
    }
  }

  /** Returns an entity's state as it is saved. Rejects with `NOT_FOUND` if there is none. */
  state<State = any>(entity: string, options?: ClientCallOptions): Promise<State> {
    return this.call<State>(entity, "$get", undefined, options);
  }

  /** Returns what an entity shows of itself, for which it does not run. Rejects with `NOT_FOUND` if that is nothing. */
  view<View = any>(entity: string, options?: ClientCallOptions): Promise<View> {
    return this.call<View>(entity, "$view", undefined, options);
  }

  /**
   * Watches a topic: `for await (const news of troupe.watch("chat:lobby")) …`. First comes what the entity shows, if it
   * shows something, and then each event.
   */
  watch(topic: string, options: WatchOptions = {}): Watch {
    this.#checkOpen();
    checkName(topic, "a topic");
    return new TopicWatch(this.#watching, topic, this.#user, options);
  }

  /** Ends the calls and watches that are under way. Does nothing to a client of `asUser`, which has no connections. */
  close(): Promise<void> {
    if (this.#user) return Promise.resolve();
    this.#watching.close();
    this.#core.close();
    return Promise.resolve();
  }

  /** Closes the client: `await using troupe = new Client()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #make(target: Call["target"], body: Buffer, timeout: number, { key, signal }: CallOptions): Promise<Call> {
    this.#checkOpen();
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      const giveUp = () => {
        const maybe = this.#core.drop(call);
        reject(new Unanswered(`aborted; the call ${maybe ? "may have been" : "was not"} executed`, maybe));
      };
      const call = new Call(target, body, timeout, () => {
        signal?.removeEventListener("abort", giveUp);
        resolve(call);
      });
      call.user = this.#user;
      if (key !== undefined) Object.assign(call, idOfKey(target.method, key, this.#user));
      signal?.addEventListener("abort", giveUp, { once: true });
      this.#core.put(call);
    });
  }

  #checkOpen(): void {
    if (this.#core.closed) throw new Error("the client is closed");
  }
}
