/** The client for Node.js. */
import { ackOf } from "../acks.ts";
import { Refused, Unanswered } from "../errors.ts";
import { isMethodName, newHandle } from "../handle.ts";
import { kindName, snake } from "../names.ts";
import type { Watch, WatchOptions } from "../news.ts";
import { allowProxies, Opaque } from "../opaque.ts";
import { checkOptions } from "../options/check.ts";
import { CALL, QUERY, WATCH, WATCH_QUERY } from "../options/clients.ts";
import { Pages } from "../queries/pages.ts";
import { idOf, otherOptions, queryOf, topicOf } from "../queries/query.ts";
import type { IndexName, Page, PageOf, PagesOf, QueryArguments, QueryOptions, QueryWatch } from "../queries/types.ts";
import { installedApi } from "../tracing/installed.ts";
import { tracedCall } from "../tracing/span.ts";
import { type Part, partsOfTransaction } from "../transaction.ts";
import type {
  AnyKinds,
  CallOptions,
  KindClass,
  Proxy as Entity,
  Terms,
  Transaction,
  TransactionCall,
  TransactionResults,
} from "../types.ts";
import { write } from "../values.ts";
import { textOf } from "./address.ts";
import { answerOf, bodyOf, Call } from "./call.ts";
import { Core } from "./core.ts";
import { idOfKey } from "./idempotency.ts";
import type { ClientCallOptions, ClientOptions, WatchQueryOptions } from "./options.ts";
import { withTrace } from "./rpc.ts";
import { checkTimeout, defaultTimeout, settingsOf, type Settings } from "./settings.ts";
import { checkName, checkUser, targetOf } from "./target.ts";
import { encodeTransaction, repliesOf } from "./transaction.ts";
import { TopicWatch } from "./watch.ts";
import { Watching } from "./watching.ts";

/** Maps the options that `asUser` passes to the user, and to the client whose connections the new one shares. */
const shared = new WeakMap<ClientOptions, { of: Client<any>; user: string }>();

/**
 * A cluster client. Create one for the whole program. Closing it is optional.
 *
 * ```ts
 * const troupe = new Client("n1:7700,n2:7700");
 * await troupe.get(Venue, "opera").book({ seat: 7, guest: "ann" });
 * for await (const { event } of troupe.watch("chat:lobby")) console.log(event);
 * ```
 *
 * Calls are retried, on another node if necessary, and these retries take effect at most once. A failed call rejects
 * with `Refused` if a node returned an error, or with `Unanswered` if no reply arrived.
 *
 * `Kinds` maps kind names to types, for programs that do not import the classes. Define it yourself or generate it with
 * `troupe types --typescript`.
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
   * Creates a client, which connects on first use. `addresses` lists nodes of one cluster. One address is enough; more
   * provide failover. Default: `$TROUPE_NODE`, or `127.0.0.1:7700`.
   *
   * Throws if an address or a file is invalid.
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
   * Returns a client that impersonates a user, with that user's permissions.
   *
   * Applies to calls and watches, and requires the `impersonate` role. The new client is cheap to create: it shares
   * this client's connections and closes with it. Closing the new client has no effect.
   */
  asUser(name: string): Client<Kinds> {
    checkUser(name);
    const options = {};
    shared.set(options, { of: this, user: name });
    return new Client<Kinds>(undefined, options);
  }

  /** Returns a proxy for calling an entity: `await troupe.get(Venue, "opera").book({ seat: 7 })`. */
  get<Kind extends KindClass>(kind: Kind, id: string, options?: ClientCallOptions): Entity<Kind>;
  /** Returns an entity proxy by kind name: `await troupe.get("venue", "opera").book({ seat: 7 })`. */
  get<Name extends keyof Kinds & string>(kind: Name, id: string, options?: ClientCallOptions): Entity<Kinds[Name]>;
  get(kind: KindClass | string, id: string, options: ClientCallOptions = {}): unknown {
    const entity = `${typeof kind === "string" ? snake(kind) : kindName(kind)}/${id}`;
    const isMethod = typeof kind === "string" ? isMethodName : (name: string) => Object.hasOwn(kind.calls, name);
    return newHandle(entity, isMethod, (method, request?: unknown, more?: CallOptions) => {
      const all = { ...options, ...more };
      const terms = typeof kind === "string" ? undefined : (kind.calls as Record<string, Partial<Terms>>)[method];
      if (terms?.timeout) all.timeout ??= this.#settings.timeout ?? defaultTimeout(terms.timeout);
      return this.call(entity, method, request, all);
    });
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
    checkOptions(CALL, options);
    const target = targetOf(entity, snake(method));
    const body = bodyOf(target, request === undefined ? "" : write(request, "the request"), ackOf(options));
    const api = installedApi();
    if (api !== undefined || options.traceparent !== undefined) {
      return (await tracedCall(api, [entity, target.method], options.traceparent, async (trace) =>
        answerOf(await this.#make(target, withTrace(body, trace), options), options),
      )) as Reply;
    }
    const call = await this.#make(target, body, options);
    try {
      return answerOf(call, options) as Reply;
    } catch (error) {
      Error.captureStackTrace(error as Error, this.#call); // the author's lines
      throw error;
    }
  }

  /**
   * Runs calls to several entities as one transaction, and returns their results in order.
   *
   * ```ts
   * const [seat] = await troupe.transaction((t) => [
   *   t(Venue, "opera").book({ seat: 7 }),
   *   t(Wallet, "ann").take({ cents: 900 }),
   * ]);
   * ```
   *
   * All changes are committed together. If an entity refuses its call, nothing changes, and the error's `refusedBy`
   * names that entity. A transaction has up to 16 entities, each at most once. Its reads see one moment in time.
   *
   * The function runs once. The first call that writes stores the idempotency key, so retry in the same order. A
   * transaction is always durable, whatever `ack` says.
   */
  transaction<const List extends readonly TransactionCall[]>(
    build: (t: Transaction<Kinds>) => List,
    options: ClientCallOptions = {},
  ): Promise<TransactionResults<List>> {
    return this.#transaction(build, options) as Promise<TransactionResults<List>>;
  }

  async #transaction(
    build: (t: Transaction<Kinds>) => readonly TransactionCall[],
    options: ClientCallOptions,
  ): Promise<unknown> {
    checkOptions(CALL, options);
    const parts = partsOfTransaction(build);
    const [target, body] = encodeTransaction(parts);
    try {
      return await tracedCall(installedApi(), [parts[0].entity, target.method], options.traceparent, async (trace) =>
        repliesOf(await this.#make(target, withTrace(body, trace), options, parts), parts.length, options),
      );
    } catch (error) {
      if (error instanceof Refused || error instanceof Unanswered) Error.captureStackTrace(error, this.#transaction); // the author's lines
      throw error;
    }
  }

  /** Returns an entity's state in its stored form. Rejects with `NOT_FOUND` if there is no state. */
  state<State = any>(entity: string, options?: ClientCallOptions): Promise<State> {
    return this.call<State>(entity, "$get", undefined, options);
  }

  /** Returns an entity's view without running a method. Rejects with `NOT_FOUND` if there is no view. */
  view<View = any>(entity: string, options?: ClientCallOptions): Promise<View> {
    return this.call<View>(entity, "$view", undefined, options);
  }

  /**
   * Watches a topic: `for await (const update of troupe.watch("chat:lobby")) …`. Delivers the entity's view first, if
   * it has one, and then events in order. Gaps are reported in `missed`.
   */
  watch(topic: string, options: WatchOptions = {}): Watch {
    checkName(topic, "a topic");
    checkOptions(WATCH, options);
    return this.#watch(topic, options);
  }

  #watch(topic: string, options: WatchOptions): Watch {
    this.#checkOpen();
    return new TopicWatch(this.#watching, topic, this.#user, options, (entity, request, signal) =>
      this.call(entity, "$output", request, { signal }),
    );
  }

  /**
   * Returns a page of an index. It includes every change whose durable reply came before, and loads no entity.
   *
   * ```ts
   * const { rows, next } = await troupe.query(Gig, "byCity", { eq: "berlin", from: monday, limit: 20 });
   * ```
   */
  query<Kind extends KindClass, Name extends IndexName<Kind>>(
    kind: Kind,
    index: Name,
    ...options: QueryArguments<Kind, Name, Pick<CallOptions, "timeout" | "signal" | "traceparent">>
  ): PageOf<Kind, Name>;
  /** Queries by kind name: `await troupe.query("gig", "byCity", { eq: "berlin" })`. */
  query<Kind extends keyof Kinds & string, Name extends IndexName<Kinds[Kind]>>(
    kind: Kind,
    index: Name,
    ...options: QueryArguments<Kinds[Kind], Name, Pick<CallOptions, "timeout" | "signal" | "traceparent">>
  ): PageOf<Kinds[Kind], Name>;
  async query(kind: KindClass | string, index: string, options: QueryOptions = {}): Promise<Page> {
    const query = queryOf(QUERY, kind, index, options);
    return await this.#call(`${query.kind}/${idOf(query)}`, "$query", query.request, otherOptions(options));
  }

  /**
   * Watches a query. Delivers the current page, and then the whole page whenever it changes.
   *
   * ```ts
   * for await (const { rows } of troupe.watchQuery(Gig, "byCity", { eq: "berlin" })) show(rows);
   * ```
   *
   * The loop throws `Refused` if the query is invalid, or if access is denied or revoked.
   */
  watchQuery<Kind extends KindClass, Name extends IndexName<Kind>>(
    kind: Kind,
    index: Name,
    ...options: QueryArguments<Kind, Name, WatchQueryOptions>
  ): PagesOf<Kind, Name>;
  /** Watches a query by kind name. */
  watchQuery<Kind extends keyof Kinds & string, Name extends IndexName<Kinds[Kind]>>(
    kind: Kind,
    index: Name,
    ...options: QueryArguments<Kinds[Kind], Name, WatchQueryOptions>
  ): PagesOf<Kinds[Kind], Name>;
  watchQuery(kind: KindClass | string, index: string, options: QueryOptions = {}): QueryWatch {
    const topic = topicOf(queryOf(WATCH_QUERY, kind, index, options));
    return new Pages(topic, this.#watch(topic, { ...otherOptions(options), views: true }));
  }

  /** Cancels pending calls and closes all watches. Has no effect on a client returned by `asUser`. */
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

  #make(
    target: Call["target"],
    body: Buffer,
    { timeout: given, key, signal }: CallOptions,
    parts?: readonly Part[],
  ): Promise<Call> {
    const timeout = given === undefined ? (this.#settings.timeout ?? defaultTimeout()) : checkTimeout(given);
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
      if (key !== undefined) Object.assign(call, idOfKey(target.method, key, this.#user, parts));
      signal?.addEventListener("abort", giveUp, { once: true });
      this.#core.put(call);
    });
  }

  #checkOpen(): void {
    if (this.#core.closed) throw new Error("the client is closed");
  }
}
