/** Types of kinds for handlers, clients and pages: there is no code here, so that a page's bundle has none of a kind's. */

import type { StandardSchema } from "./schemas.ts";
import type { Entity } from "./worker/entity.ts";

/**
 * How safe a change is when its caller is answered.
 *
 * - `"durable"`: it is committed.
 * - `"soon"`: it is saved within half a minute, with others. It outlives the node's process, but not its machine.
 * - `"volatile"`: it may be lost, in a crash or when nobody has used the entity for a while.
 * - `"read"`: there is none.
 */
export type Keep = "durable" | "soon" | "volatile" | "read";

/** Says of a method that others can call what one word does not. */
export interface Terms<Request = any> {
  keep: Keep;
  /** Checks requests before the method runs: a schema of zod, valibot or another library. */
  request?: StandardSchema<any, Request>;
  /** The schema of what the method returns, for `troupe methods` and `/v1/openapi.json`. */
  reply?: StandardSchema<any, any>;
  /** How long a call may take, in ms. [10,000] */
  timeout?: number;
  /** `false`: a retry is executed again, and the entity needs less memory. [true] */
  ids?: boolean;
  /** Says in a line what the method does, for `troupe methods`. */
  text?: string;
}

type RequestOf<M> = M extends (...request: infer R) => any ? R[0] : never;

// Members that Entity got after its first release. A class may have methods of these names that others call.
type AddedName = "caller" | "onTaken" | "onReread";

// `keyof Entity`, but for those that a class may override: nobody calls these from outside.
type OwnName<E, M extends keyof E> =
  M extends Exclude<keyof Entity, AddedName> ? never : E[M] extends (...request: any) => any ? M : never;

/**
 * The methods of a class that others can call, and how safe each change is:
 *
 *     static override calls = { book: "durable", free: "read" } satisfies Calls<Venue>;
 *     static override calls = { say: ["durable", z.object({ text: z.string() })] } satisfies Calls<Chat>;
 */
export type Calls<E> = {
  readonly [M in keyof E as OwnName<E, M>]?:
    Keep | readonly [Keep, StandardSchema<any, RequestOf<E[M]>>] | Terms<RequestOf<E[M]>>;
};

/** A class of entities: `typeof Venue`. */
export interface KindClass {
  readonly name: string;
  readonly kind?: string;
  readonly calls: object;
  readonly prototype: object;
}

/** Where a change is when its caller is answered: with its node, with a second one, too, or in the database. */
export type Ack = "memory" | "replica" | "durable";

/** Options of a call. */
export interface CallOptions {
  /** Where the change has to be before the answer, if the method asks for less. ["memory"] */
  ack?: Ack;
  /** Told the level that a successful call has reached, before it returns. */
  onAck?: (ack: Ack) => void;
  /** The same as `ack: "durable"`. */
  durable?: boolean;
  /** For how long to try, in ms. */
  timeout?: number;
  /** Names the call: with the same key it never takes effect twice. Else one is chosen at random. */
  key?: string;
  /** Ends the attempts. */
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
 * A kind as its callers have it. `K` is a class's type, `typeof Venue`, of which only `calls` can be called, or an
 * interface of methods, as `troupe types --typescript` writes it for kinds in other languages.
 */
export type Proxy<K> = 0 extends 1 & K // which is so for `any` alone: a kind of which nothing is known
  ? any
  : K extends KindClass
    ? { readonly [M in keyof K["calls"] & keyof K["prototype"]]: Remote<K["prototype"][M], K["calls"][M]> }
    : { readonly [M in keyof K]: Remote<K[M]> };

/** An entity to which something is sent: its methods return nothing, as nobody waits for an answer. */
export type Receiver<K> = 0 extends 1 & K
  ? any
  : K extends KindClass
    ? { readonly [M in keyof K["calls"] & keyof K["prototype"]]: Message<K["prototype"][M], K["calls"][M]> }
    : { readonly [M in keyof K]: Message<K[M]> };

type Message<M, Terms = unknown> = M extends (...request: any) => any ? (...request: Given<M, Terms>) => void : never;

/**
 * All kinds of an application by name, for callers that import its types only:
 *
 *     export type Kinds = { venue: typeof Venue; guest: typeof Guest };   // in app.ts
 *     import type { Kinds } from "../app.ts";                             // in a page
 *     const troupe = new Client<Kinds>();
 *     await troupe.get("venue", "opera").book({ seat: 7 });
 */
export type AnyKinds = Record<string, any>;
