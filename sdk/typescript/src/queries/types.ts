/// <reference lib="esnext.disposable" preserve="true" />
/** The types of queries, which follow from a class or from `troupe types`. For any other kind, they allow anything. */
import type { KindClass } from "../types.ts";
import type { Index } from "../worker/indexes/api.ts";

/** An entity in an index. `value` has the index's `fields`. */
export interface Row<Value = any> {
  readonly id: string;
  readonly value: Value;
  /** Present if the fields exceed 4 KiB, so that the longest strings and lists were cut. */
  readonly shortened?: true;
}

/** The result of a query: one snapshot of committed rows. */
export interface Page<Value = any> {
  readonly rows: Row<Value>[];
  /** The value of `after` for the following page, or `null` on the last page. */
  readonly next: string | null;
  /** Present if the index is still being built, so rows may be missing. Needs the option `partial`. */
  readonly partial?: true;
  /** Present while some rows may have been computed by an earlier release. */
  readonly stale?: true;
}

type AnyGroup = string | number | bigint | boolean;

/** Selects rows of an index. */
export interface QueryOptions<Group = AnyGroup, Bound = unknown> {
  /** The group. Required exactly if the index has `by`. */
  eq?: Group | undefined;
  /** The inclusive lower bound: the first order value, or an array of leading ones. `[null]` is the value null. */
  from?: Bound | null | undefined;
  /** The exclusive upper bound, in the same form as `from`. */
  to?: Bound | null | undefined;
  /** Returns the rows in descending order. `from` remains the lower bound. */
  reverse?: boolean | undefined;
  /** The maximum number of rows, up to 1000. Default: 50. */
  limit?: number | undefined;
  /** The previous page's `next`. */
  after?: string | null | undefined;
  /** Answers from an index that is still being built, instead of waiting for it. */
  partial?: boolean | undefined;
}

/** An iterator over the changing page of a query. A slow reader gets only the newest page. */
export interface QueryWatch<Value = any> extends AsyncIterableIterator<Page<Value>, undefined> {
  /** Closes the watch and ends any pending `next` call. Leaving a loop over the watch also closes it. */
  close(): void;
  /** Closes the watch: `await using pages = troupe.watchQuery(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

type IsAny<T> = 0 extends 1 & T ? true : false;

/** The names of a kind's indexes. */
export type IndexName<Kind> =
  IsAny<Kind> extends true
    ? string
    : Kind extends KindClass
      ? { [Name in keyof Kind]-?: Kind[Name] extends Index ? Name : never }[keyof Kind] & string
      : Kind extends { $indexes: infer Generated }
        ? keyof Generated & string
        : string;

type IndexOf<Kind, Name> =
  IsAny<Kind> extends true
    ? Index
    : Kind extends KindClass
      ? Kind[Name & keyof Kind]
      : Kind extends { $indexes: infer Generated }
        ? GeneratedIndex<Generated[Name & keyof Generated]>
        : Index;

type GeneratedIndex<Of> = Of extends { hasGroups: infer HasGroups; value: infer Value }
  ? Index<Value, HasGroups extends true ? AnyGroup : undefined>
  : never;

/** The `value` of an index's rows: `RowValue<typeof Gig, "byCity">`. */
export type RowValue<Kind, Name> = IndexOf<Kind, Name> extends Index<infer Value> ? Value : never;

type Comparable<T> = T extends string ? string : T extends number | bigint | Date ? number | bigint | Date : T;
type Prefix<Order> = Order extends [infer First, ...infer Rest]
  ? readonly [Comparable<First> | null] | readonly [Comparable<First> | null, ...Prefix<Rest>]
  : never;
type BoundOf<Order> =
  IsAny<Order> extends true
    ? unknown
    : Order extends [infer First, ...unknown[]]
      ? Comparable<First> | Prefix<Order>
      : never;

/** The options for a query of one index. `Missing` lists further values that `eq` may have. */
export type QueryOptionsOf<Kind, Name, Missing = never> =
  IndexOf<Kind, Name> extends Index<any, infer Group, infer Order>
    ? IsAny<Group> extends true
      ? QueryOptions<AnyGroup | Missing>
      : QueryOptions<Group | Missing, BoundOf<Order>> & (undefined extends Group ? unknown : { eq: Group | Missing })
    : never;

// TypeScript checks an override against overloads with their type parameters as `any`. The next two types then allow
// anything, so that a subclass of `Client` or `World` can have its own `query` or `watchQuery`.

/** The options of a query, with the options `More` of its sender. They are required if the index has `by`. */
export type QueryArguments<Kind, Name, More> = unknown extends Name
  ? any[]
  : QueryOptionsOf<Kind, Name> extends { eq: unknown }
    ? [options: QueryOptionsOf<Kind, Name> & More]
    : [options?: QueryOptionsOf<Kind, Name> & More];

/** The type `Result`, which a method for queries returns. */
export type QueryResult<Name, Result> = unknown extends Name ? any : Result;

/** The result of `query`. */
export type PageOf<Kind, Name> = QueryResult<Name, Promise<Page<RowValue<Kind, Name>>>>;

/** The result of `watchQuery`. */
export type PagesOf<Kind, Name> = QueryResult<Name, QueryWatch<RowValue<Kind, Name>>>;
