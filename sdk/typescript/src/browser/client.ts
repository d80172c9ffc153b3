/** The client for pages. */
import { ackOf } from "../acks.ts";
import { isMethodName, newHandle } from "../handle.ts";
import { snake } from "../names.ts";
import type { Watch } from "../news.ts";
import { allowProxies, Opaque, unwrap } from "../opaque.ts";
import { checkOptions } from "../options/check.ts";
import { PAGE_CALL, PAGE_CLIENT, PAGE_WATCH, PAGE_WATCH_QUERY, QUERY } from "../options/clients.ts";
import { Pages } from "../queries/pages.ts";
import { otherOptions, pathOfQuery, queryOf, topicOf } from "../queries/query.ts";
import type { IndexName, Page, PageOf, PagesOf, QueryArguments, QueryOptions, QueryWatch } from "../queries/types.ts";
import type { TokenFunction } from "../renewal.ts";
import { givenApi } from "../tracing/api.ts";
import { type CallName, tracedCall } from "../tracing/span.ts";
import { partsOfTransaction } from "../transaction.ts";
import type {
  AnyKinds,
  CallOptions,
  KindClass,
  Proxy as Entity,
  Transaction,
  TransactionCall,
  TransactionResults,
} from "../types.ts";
import { isWellFormed } from "../unicode.ts";
import { write } from "../values.ts";
import { type Attempt, insist } from "./call.ts";
import { cookieCaller, withToken } from "./fresh.ts";
import { ask } from "./http.ts";
import { Nodes, parseAddresses } from "./nodes.ts";
import type { PageCallOptions } from "./options.ts";
import { withRequest } from "./socket.ts";
import { Token } from "./token.ts";
import { PageWatch, type PageWatchOptions } from "./watch.ts";
import { Watching } from "./watching.ts";
import { type Call, type TransactionCalls, Ways } from "./ways.ts";

/** For what no node keeps at any other level, so that `onAck` is not told one. */
const FROM_MEMORY = { ack: "memory", durable: false } as const;

const tokens = new WeakMap<object, Token>();

/** Returns a number that changes when the client's user does. */
export function sessionOf(client: object): number {
  return tokens.get(unwrap(client))?.session ?? 0;
}

/** The options of a client. */
export interface ClientOptions {
  /** The timeout in ms, including retries, for calls that do not set one. Default: 10000. */
  timeout?: number;
  /**
   * The token that identifies the caller. Default: the last value of the `token` property, or the `troupe-token`
   * cookie.
   *
   * A function is called before the first call, before the token expires, and when a node rejects the token. Watches
   * continue during renewal. A function that renews the cookie returns nothing.
   */
  token?: string | TokenFunction;
}

/** The caller's identity, as authenticated by the node. */
export interface Caller {
  /** The caller's name. Empty if the cluster has no ACL. */
  caller: string;
  /** Whether the caller may operate the nodes. */
  operate: boolean;
  /** The authentication method, such as `"jwt"`, `"token"` or `"certificate"`. */
  proof?: string;
  /** The token claims allowed by `jwt-claims`, as of the time of the call. */
  claims?: Record<string, unknown>;
  /** The server that is impersonating the caller. */
  through?: string;
  /** The time until the token expires, if it has an expiry. */
  expires_in_ms?: number;
}

/**
 * The browser client. A page served by a node needs no configuration:
 *
 * ```ts
 * import { Client } from "troupe/browser";
 * import type { Kinds } from "../app.ts"; // types only: none of the kinds' code gets into the page
 * const troupe = new Client<Kinds>();
 * await troupe.get("venue", "opera").book({ seat: 7 });
 * for await (const { event } of troupe.watch("venue:opera")) show(event);
 * ```
 *
 * Calls are retried after lost connections and node failures, and these retries take effect at most once. A failed call
 * rejects with `Refused` if a node returned an error, or with `Unanswered` if no reply arrived.
 */
export class Client<Kinds = AnyKinds> extends Opaque {
  static {
    allowProxies(this);
  }

  readonly #timeout: number;
  readonly #token: Token;
  readonly #nodes: Nodes;
  readonly #ways: Ways;
  readonly #watching: Watching;

  /**
   * Creates a client. `addresses` lists nodes of one cluster, such as
   * `https://n1.example:7780,https://n2.example:7780`. The nodes must allow the page's origin in `http-origins`.
   * Default: the page's origin.
   */
  constructor(addresses = "", options: ClientOptions = {}) {
    if (typeof addresses === "object" && addresses !== null)
      throw new TypeError('the first argument names the nodes: `new Client("", options)` uses the page\'s origin');
    checkOptions(PAGE_CLIENT, options);
    const { timeout = 10_000, token } = options;
    const nodes = addresses ? parseAddresses(addresses) : [""];
    super(`Client(${nodes.map((node) => node.replace(/\/\/.*@/, "//")).join(",")})`); // without user:password@
    this.#timeout = timeout;
    this.#token = new Token(addresses, typeof token === "function" ? "" : token);
    this.#nodes = new Nodes(nodes, this.#token);
    if (typeof token === "function") this.#token.renewWith(token, () => cookieCaller(this.#nodes));
    tokens.set(this, this.#token);
    this.#ways = new Ways(this.#nodes);
    this.#watching = new Watching(this.#nodes);
  }

  /**
   * The signed-in user's token, or an empty string. The token is kept until the tab closes, including for other pages
   * at the same address. Setting it disables the `token` function, and reconnects open watches with the new token.
   * Setting a malformed token throws a `TypeError`.
   */
  get token(): string {
    return this.#token.text;
  }

  set token(text: string) {
    this.#token.text = text;
  }

  /** Returns a proxy for calling an entity: `await troupe.get("venue", "opera").book({ seat: 7 })`. */
  get<Name extends keyof Kinds & string>(kind: Name, id: string, options?: PageCallOptions): Entity<Kinds[Name]> {
    const entity = `${snake(kind)}/${id}`;
    return newHandle(entity, isMethodName, (method, request?: unknown, more?: PageCallOptions) =>
      this.call(entity, method, request, { ...options, ...more }),
    ) as Entity<Kinds[Name]>;
  }

  /** Calls a method by name: `await troupe.call("venue/opera", "book", { seat: 7 })`. */
  async call<Reply = any>(
    entity: string,
    method: string,
    request?: unknown,
    options: PageCallOptions = {},
  ): Promise<Reply> {
    const call: Call = {
      ...partsOf(entity),
      method: snake(method),
      body: request === undefined ? "" : write(request, "the request"),
      ack: ackOf(options),
    };
    return (await this.#send([entity, call.method], call, options)) as Reply;
  }

  /**
   * Runs calls to several entities as one transaction, and returns their results in order.
   *
   * ```ts
   * const [seat] = await troupe.transaction((t) => [
   *   t("venue", "opera").book({ seat: 7 }),
   *   t("wallet", "ann").take({ cents: 900 }),
   * ]);
   * ```
   *
   * All changes are committed together. If an entity refuses its call, nothing changes, and the error's `refusedBy`
   * names that entity. A transaction has up to 16 entities, each at most once. Its reads see one moment in time.
   *
   * The function runs once. The first call that writes stores the idempotency key, so retry in the same order. A
   * transaction is always durable, whatever `ack` says.
   */
  async transaction<const List extends readonly TransactionCall[]>(
    build: (t: Transaction<Kinds>) => List,
    options: PageCallOptions = {},
  ): Promise<TransactionResults<List>> {
    const parts = partsOfTransaction(build);
    const calls = parts.map(({ entity, method, body }) => withRequest({ ...partsOf(entity), method }, body));
    const transaction = { calls: `[${calls.join()}]` };
    const reply = await this.#send([parts[0].entity, "$transaction"], transaction, options);
    return (reply as { results: TransactionResults<List> }).results;
  }

  /** Returns an entity's state once it has reached the `ack` level. Rejects with `NOT_FOUND` if there is no state. */
  async state<State = any>(entity: string, options?: PageCallOptions): Promise<State> {
    const ack = ackOf(options ?? {});
    const path = ack === "memory" ? `/v1/state/${pathOf(entity)}` : `/v1/call/${pathOf(entity)}/$get?ack=${ack}`;
    return await this.#read([entity, "$get"], path, options);
  }

  /** Returns an entity's view without running a method. The ack level is always `memory`. */
  view<View = any>(entity: string, options?: PageCallOptions): Promise<View> {
    return this.#read([entity, "$view"], `/v1/view/${pathOf(entity)}`, { ...options, ...FROM_MEMORY });
  }

  /** Returns the caller's identity. Rejects with `UNAUTHENTICATED` if the caller is unknown. */
  whoami(options?: PageCallOptions): Promise<Caller> {
    return this.#read(["$node", "whoami"], "/v1/whoami", { ...options, ...FROM_MEMORY });
  }

  /**
   * Watches a topic, using a loop or callbacks:
   *
   * ```ts
   * for await (const { event } of troupe.watch("chat:lobby")) console.log(event);
   * const watch = troupe.watch("chat:lobby", { hear: ({ event }) => console.log(event) });
   * ```
   *
   * Delivers the entity's view first, if it has one, and then events in order, resuming after a lost connection. Gaps
   * are reported in `missed`. All watches of a client share one connection.
   */
  watch(topic: string, options: PageWatchOptions = {}): Watch {
    if (!isWellFormed(topic)) throw new TypeError("the topic contains an unpaired surrogate");
    checkOptions(PAGE_WATCH, options);
    return new PageWatch(this.#watching, topic, options, (entity, request, signal) =>
      this.call(entity, "$output", request, { signal }),
    );
  }

  /**
   * Returns a page of an index. It includes every change whose durable reply came before, and loads no entity.
   *
   * ```ts
   * const { rows, next } = await troupe.query("gig", "byCity", { eq: "berlin", from: monday, limit: 20 });
   * ```
   */
  query<Kind extends keyof Kinds & string, Name extends IndexName<Kinds[Kind]>>(
    kind: Kind,
    index: Name,
    ...options: QueryArguments<Kinds[Kind], Name, Pick<CallOptions, "timeout" | "signal" | "traceparent">>
  ): PageOf<Kinds[Kind], Name>;
  /** Queries by class, in a program that has the kinds' code. */
  query<Kind extends KindClass, Name extends IndexName<Kind>>(
    kind: Kind,
    index: Name,
    ...options: QueryArguments<Kind, Name, Pick<CallOptions, "timeout" | "signal" | "traceparent">>
  ): PageOf<Kind, Name>;
  async query(kind: KindClass | string, index: string, options: QueryOptions = {}): Promise<Page> {
    const query = queryOf(QUERY, kind, index, options);
    return await this.#read([query.kind, "$query"], `/v1/query/${pathOfQuery(query)}`, otherOptions(options));
  }

  /**
   * Watches a query. Delivers the current page, and then the whole page whenever it changes.
   *
   * ```ts
   * for await (const { rows } of troupe.watchQuery("gig", "byCity", { eq: "berlin" })) show(rows);
   * ```
   *
   * The loop throws `Refused` if the query is invalid, or if access is denied or revoked.
   */
  watchQuery<Kind extends keyof Kinds & string, Name extends IndexName<Kinds[Kind]>>(
    kind: Kind,
    index: Name,
    ...options: QueryArguments<Kinds[Kind], Name, Pick<PageWatchOptions, "signal" | "connected">>
  ): PagesOf<Kinds[Kind], Name>;
  /** Watches a query by class. */
  watchQuery<Kind extends KindClass, Name extends IndexName<Kind>>(
    kind: Kind,
    index: Name,
    ...options: QueryArguments<Kind, Name, Pick<PageWatchOptions, "signal" | "connected">>
  ): PagesOf<Kind, Name>;
  watchQuery(kind: KindClass | string, index: string, options: QueryOptions = {}): QueryWatch {
    const topic = topicOf(queryOf(PAGE_WATCH_QUERY, kind, index, options));
    return new Pages(topic, this.watch(topic, { ...otherOptions(options), views: true }));
  }

  /** Closes all watches. Calls in flight continue. */
  close(): void {
    this.#watching.close();
    this.#ways.close();
  }

  #send(name: CallName, call: Call | TransactionCalls, options: PageCallOptions): Promise<unknown> {
    return tracedCall(givenApi(), name, options.traceparent, (traceparent) =>
      this.#insist(this.#ways.attemptsOf({ ...call, traceparent }, options.key === undefined), options),
    );
  }

  async #read<Reply>(name: CallName, path: string, options: PageCallOptions = {}): Promise<Reply> {
    const pathWith = (ms?: number) => (ms ? `${path}${path.includes("?") ? "&" : "?"}timeout_ms=${ms}` : path);
    return (await tracedCall(givenApi(), name, options.traceparent, (traceparent) =>
      this.#insist((_, ms, signal) => ask(this.#nodes, { path: pathWith(ms), traceparent }, signal), options),
    )) as Reply;
  }

  #insist(attempt: Attempt, options: PageCallOptions): Promise<unknown> {
    checkOptions(PAGE_CALL, options);
    return insist(withToken(this.#token.renewal, attempt), options.timeout ?? this.#timeout, options);
  }
}

/** An id may have slashes of its own. */
function partsOf(entity: string): { kind: string; id: string } {
  const slash = entity.indexOf("/");
  if (slash < 1) throw new TypeError(`invalid entity name "${entity}": expected kind/id, such as venue/42`);
  return { kind: entity.slice(0, slash), id: entity.slice(slash + 1) };
}

function pathOf(entity: string): string {
  const { kind, id } = partsOf(entity);
  return `${encodeURIComponent(kind)}/${encodeURIComponent(id)}`;
}
