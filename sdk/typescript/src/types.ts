/** Types of kinds for handlers, clients and pages: there is no code here, so that a page's bundle has none of a kind's. */

import type { StandardSchema } from "./schemas.ts";
import type { Entity } from "./worker/entity.ts";
import type { SHARED_NAMES } from "./worker/fields.ts";

/**
 * The durability of a method's changes when the caller receives the reply.
 *
 * - `"durable"`: the change is committed.
 * - `"soon"`: the change is saved in a batch, by default within 30 seconds. Until then it normally survives a process
 *   crash, but not a machine failure.
 * - `"volatile"`: the change can be lost in a crash or when the idle entity is unloaded.
 * - `"read"`: the method changes nothing.
 * - `"transaction"`: like `"durable"`, but each call runs as a transaction even without `also`, so a constraint of a
 *   mapped table can reject it.
 */
export type Keep = "durable" | "soon" | "volatile" | "read" | "transaction";

/** Additional options for a callable method. */
export interface Terms<Request = any> {
  keep: Keep;
  /** A schema that validates requests before the method runs, from zod, valibot or a similar library. */
  request?: StandardSchema<any, Request>;
  /** The schema of what the method returns, for `troupe methods` and `/v1/openapi.json`. */
  reply?: StandardSchema<any, any>;
  /** The time limit for a call, in ms. Default: 10000. */
  timeout?: number;
  /**
   * Whether to remember request IDs. If `false`, retries run again and the entity uses less memory. Default: `true`.
   */
  ids?: boolean;
  /** If `true`, only entities and tasks may call the method. Clients get `PERMISSION_DENIED`. */
  internal?: boolean;
  /**
   * If `true`, the method may run again because another caller's call fails. Queued calls then share the work of
   * saving a large state. Only for methods without external side effects; a test world runs them twice. Default: `false`.
   */
  repeatable?: boolean;
  /** A one-line description, shown by `troupe methods`. */
  text?: string;
}

type RequestOf<M> = M extends (...request: infer R) => any ? R[0] : never;

// A class may have methods of these names that others call.
type SharedName = (typeof SHARED_NAMES.method)[number];

// `keyof Entity`, but for those that a class may override: nobody calls these from outside.
type OwnName<E, M extends keyof E> =
  M extends Exclude<keyof Entity, SharedName> ? never : E[M] extends (...request: any) => any ? M : never;

/**
 * Declares a class's callable methods and their durability:
 *
 * ```ts
 * static override calls = { book: "durable", free: "read" } satisfies Calls<Venue>;
 * static override calls = { say: ["durable", z.object({ text: z.string() })] } satisfies Calls<Chat>;
 * ```
 */
export type Calls<E> = {
  readonly [M in keyof E as OwnName<E, M>]?:
    Keep | readonly [Keep, StandardSchema<any, RequestOf<E[M]>>] | Terms<RequestOf<E[M]>>;
};

/** An entity class, such as `typeof Venue`. */
export interface KindClass {
  readonly name: string;
  readonly kind?: string;
  readonly calls: object;
  readonly prototype: object;
}

/** The ack level: a change is in the owner's memory or in the database. `replica` means `durable`. */
export type Ack = "memory" | "replica" | "durable";

/** Options of a call. */
export interface CallOptions {
  /** The minimum ack level. A `durable` method always waits for the commit. Default: `"memory"`. */
  ack?: Ack;
  /** Called with the ack level reached, before a successful call returns. */
  onAck?: (ack: Ack) => void;
  /**
   * Called before a successful call returns, if its reply has a warning, such as "rows refused: …" from a mapped SQL
   * table. Default: `console.warn`.
   */
  onWarning?: (warning: string) => void;
  /** The same as `ack: "durable"`. */
  durable?: boolean;
  /** The timeout in ms, including retries. */
  timeout?: number;
  /**
   * The idempotency key. Calls with the same key take effect at most once while the entity remembers the key: by
   * default 10 minutes. Default: a generated ID.
   */
  key?: string;
  /** The W3C trace context of the call. An invalid one is ignored. Default: the active OpenTelemetry span. */
  traceparent?: string | null | undefined;
  /** Stops further attempts when aborted. */
  signal?: AbortSignal;
}

/** The parameters of a call: what the method's schema takes, or else the method itself. */
type Given<M, Terms> = M extends (...request: infer R) => any
  ? Terms extends readonly [Keep, StandardSchema<infer Input, any>] | { request: StandardSchema<infer Input, any> }
    ? [Input]
    : R extends []
      ? [undefined?]
      : undefined extends R[0]
        ? [R[0]?]
        : [R[0]]
  : never;

type Remote<M, Terms = unknown> = M extends (...request: any) => infer Reply
  ? (...request: [...Given<M, Terms>, options?: CallOptions]) => Promise<Awaited<Reply>>
  : never;

/**
 * The caller-side type of a kind. `K` is either a class type, such as `typeof Venue`, which exposes only the methods in
 * `calls` that are not internal, or an interface generated by `troupe types --typescript` for a kind in another language.
 */
export type Proxy<K> = 0 extends 1 & K // which is so for `any` alone: a kind of which nothing is known
  ? any
  : K extends KindClass
    ? {
        readonly [
          M in keyof K["calls"] & keyof K["prototype"] as K["calls"][M] extends { internal: true } ? never : M
        ]: Remote<K["prototype"][M], K["calls"][M]>;
      }
    : { readonly [M in keyof K]: Remote<K[M]> };

/** A {@link Proxy} that includes internal methods, as `ask` returns it. */
export type InternalProxy<K> = 0 extends 1 & K
  ? any
  : K extends KindClass
    ? { readonly [M in keyof K["calls"] & keyof K["prototype"]]: Remote<K["prototype"][M], K["calls"][M]> }
    : Proxy<K>;

/** A proxy for one-way messages. Its methods return nothing. */
export type Receiver<K> = 0 extends 1 & K
  ? any
  : K extends KindClass
    ? { readonly [M in keyof K["calls"] & keyof K["prototype"]]: Message<K["prototype"][M], K["calls"][M]> }
    : { readonly [M in keyof K]: Message<K[M]> };

type Message<M, Terms = unknown> = M extends (...request: any) => any ? (...request: Given<M, Terms>) => void : never;

declare const reply: unique symbol;

/** A call that runs when its transaction does. `Reply` is the type of its result. */
export interface TransactionCall<Reply = unknown> {
  /** @hidden */
  readonly [reply]: Reply;
}

type Queued<M, Terms = unknown> = M extends (...request: any) => infer Reply
  ? (...request: Given<M, Terms>) => TransactionCall<Awaited<Reply>>
  : never;

/** A {@link Proxy} whose methods describe the calls of a transaction. */
export type TransactionProxy<K> = 0 extends 1 & K
  ? any
  : K extends KindClass
    ? {
        readonly [
          M in keyof K["calls"] & keyof K["prototype"] as K["calls"][M] extends { internal: true } ? never : M
        ]: Queued<K["prototype"][M], K["calls"][M]>;
      }
    : { readonly [M in keyof K]: Queued<K[M]> };

/** The `t` in `troupe.transaction((t) => […])`. It describes calls without sending them. */
export interface Transaction<Kinds = AnyKinds> {
  /** Returns a proxy for an entity: `t(Wallet, "ann").take({ cents: 900 })`. */
  <Kind extends KindClass>(kind: Kind, id: string): TransactionProxy<Kind>;
  /** Returns a proxy by kind name: `t("wallet", "ann").take({ cents: 900 })`. */
  <Name extends keyof Kinds & string>(kind: Name, id: string): TransactionProxy<Kinds[Name]>;
  /** Calls a method by name: `t.call("wallet/ann", "take", { cents: 900 })`. */
  call<Reply = any>(entity: string, method: string, request?: unknown): TransactionCall<NoInference<Reply>>;
  /** Reads an entity's state in its stored form. The transaction fails with `NOT_FOUND` if there is no state. */
  state<State = any>(entity: string): TransactionCall<NoInference<State>>;
}

// Keeps the default `any`, which the surrounding array would turn into `unknown`. `NoInfer` needs TypeScript 5.4.
type NoInference<T> = [T][T extends unknown ? 0 : never];

/** The results of a transaction's calls, in order. */
export type TransactionResults<List> = { -readonly [I in keyof List]: ReplyOf<List[I]> };

type ReplyOf<Call> = 0 extends 1 & Call ? any : Call extends TransactionCall<infer Reply> ? Reply : never;

/**
 * Maps an application's kind names to types, for callers that import only the types:
 *
 * ```ts
 * export type Kinds = { venue: typeof Venue; guest: typeof Guest };   // in app.ts
 * import type { Kinds } from "../app.ts";                             // in a page
 * const troupe = new Client<Kinds>();
 * await troupe.get("venue", "opera").book({ seat: 7 });
 * ```
 */
export type AnyKinds = Record<string, any>;
