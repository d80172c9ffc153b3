/** The client for pages. */
import { ackOf } from "../acks.ts";
import { isMethodName, newHandle } from "../handle.ts";
import { snake } from "../names.ts";
import type { Watch } from "../news.ts";
import { allowProxies, Opaque } from "../opaque.ts";
import { Renewal, type TokenFunction } from "../renewal.ts";
import type { AnyKinds, Proxy as Entity } from "../types.ts";
import { isWellFormed } from "../unicode.ts";
import { write } from "../values.ts";
import { type Attempt, insist } from "./call.ts";
import { cookieTimeLeft, withToken } from "./fresh.ts";
import { ask } from "./http.ts";
import { Nodes, parseAddresses } from "./nodes.ts";
import type { PageCallOptions } from "./options.ts";
import { Token } from "./token.ts";
import { PageWatch, type PageWatchOptions } from "./watch.ts";
import { Watching } from "./watching.ts";
import { type Call, Ways } from "./ways.ts";

/** For what no node keeps at any other level, so that `onAck` is not told one. */
const FROM_MEMORY = { ack: "memory", durable: false } as const;

/** The options of a client. */
export interface ClientOptions {
  /** For how long to try calls without a time of their own, in ms. [10000] */
  timeout?: number;
  /**
   * Tells the nodes who is calling. Without it, that is the `token` that was set last, or the cookie `troupe-token`.
   *
   * A function is asked before the first call, before its token ends, and when a node refuses that; watches go on
   * meanwhile. One that renews the cookie returns nothing.
   */
  token?: string | TokenFunction;
}

/** The caller, as the nodes know him. */
export interface Caller {
  /** Empty: the cluster has no access list. */
  caller: string;
  /** Whether he may operate the nodes. */
  operate: boolean;
  /** How he has proved his name: "jwt", "token", "certificate" and so on. */
  proof?: string;
  /** The claims of his token that the nodes let through. */
  claims?: Record<string, unknown>;
  /** The server that calls in his name. */
  through?: string;
  /** For how long his token lasts, if it ends. */
  expires_in_ms?: number;
}

/**
 * Calls a cluster from a page. A page that comes from a node needs no configuration:
 *
 *     import { Client } from "troupe/browser";
 *     import type { Kinds } from "../app.ts"; // types only: none of the kinds' code gets into the page
 *
 *     const troupe = new Client<Kinds>();
 *     await troupe.get("venue", "opera").book({ seat: 7 });
 *     for await (const { event } of troupe.watch("venue:opera")) show(event);
 *
 * A call takes effect once, also if it has to be repeated: over lost connections, and when nodes die. It rejects with
 * `Refused`, the answer of a node; or with `Unanswered`.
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
   * `addresses` are nodes of one cluster, as `https://n1.example:7780,https://n2.example:7780`. They have to allow the
   * page's origin (`http-origins`). Without them, the client asks where the page comes from.
   */
  constructor(addresses = "", { timeout = 10_000, token }: ClientOptions = {}) {
    const nodes = addresses ? parseAddresses(addresses) : [""];
    super(`Client(${nodes.map((node) => node.replace(/\/\/.*@/, "//")).join(",")})`); // without user:password@
    this.#timeout = timeout;
    this.#token = new Token(addresses, typeof token === "function" ? "" : token);
    this.#nodes = new Nodes(nodes, this.#token);
    if (typeof token === "function") this.#token.renewal = new Renewal(token, () => cookieTimeLeft(this.#nodes));
    this.#ways = new Ways(this.#nodes);
    this.#watching = new Watching(this.#nodes);
  }

  /**
   * The token of who has signed in; empty: nobody has. It is kept until the tab is closed, also for other pages of the
   * same address. Setting it puts an end to asking the function `token`, or throws a `TypeError` if it is no token.
   */
  get token(): string {
    return this.#token.text;
  }

  set token(text: string) {
    this.#token.text = text;
  }

  /** Returns an entity, whose methods are calls: `await troupe.get("venue", "opera").book({ seat: 7 })`. */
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
    const attempt = (key: string, ms: number | undefined, signal: AbortSignal) => this.#ways.ask(call, key, ms, signal);
    return (await this.#insist(attempt, options)) as Reply;
  }

  /** Returns an entity's state, once that is as safe as `ack` says. Rejects with `NOT_FOUND` if there is none. */
  async state<State = any>(entity: string, options?: PageCallOptions): Promise<State> {
    const ack = ackOf(options ?? {});
    const path = ack === "memory" ? `/v1/state/${pathOf(entity)}` : `/v1/call/${pathOf(entity)}/$get?ack=${ack}`;
    return await this.#read(path, options);
  }

  /** Returns what an entity shows of itself, for which it does not run. Its level is always `memory`. */
  view<View = any>(entity: string, options?: PageCallOptions): Promise<View> {
    return this.#read(`/v1/view/${pathOf(entity)}`, { ...options, ...FROM_MEMORY });
  }

  /** Returns who is calling. Rejects with `UNAUTHENTICATED` if the nodes do not know him. */
  whoami(options?: PageCallOptions): Promise<Caller> {
    return this.#read("/v1/whoami", { ...options, ...FROM_MEMORY });
  }

  /**
   * Watches a topic, for a loop or for functions:
   *
   *     for await (const { event } of troupe.watch("chat:lobby")) console.log(event);
   *     const watch = troupe.watch("chat:lobby", { hear: ({ event }) => console.log(event) });
   *
   * First comes what the entity shows, if it shows something, and then each event, once and in order, whatever happens to
   * the connection. All watches of a client share one.
   */
  watch(topic: string, options: PageWatchOptions = {}): Watch {
    if (!isWellFormed(topic)) throw new TypeError("the topic contains an unpaired surrogate");
    return new PageWatch(this.#watching, topic, options);
  }

  /** Ends the watches. Calls that are under way go on. */
  close(): void {
    this.#watching.close();
    this.#ways.close();
  }

  async #read<Reply>(path: string, options: PageCallOptions = {}): Promise<Reply> {
    const attempt = (_: string, ms: number | undefined, signal: AbortSignal) =>
      ask(this.#nodes, { path: ms ? `${path}${path.includes("?") ? "&" : "?"}timeout_ms=${ms}` : path }, signal);
    return (await this.#insist(attempt, options)) as Reply;
  }

  #insist(attempt: Attempt, options: PageCallOptions): Promise<unknown> {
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
