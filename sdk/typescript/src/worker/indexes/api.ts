/** The function `index`, with which a class declares a sorted list of its entities. */
import type { Entity } from "../entity.ts";
import type { SHARED_NAMES } from "../fields.ts";

/** The name of a field or getter of `E`. */
export type IndexedName<E> = Exclude<
  keyof E & string,
  Exclude<keyof Entity, "id" | (typeof SHARED_NAMES.field)[number]>
>;

/** The parts of an index. Each name is a field, or a synchronous getter that depends only on the fields and `id`. */
export interface IndexOptions<Name = string, By = Name, Order = Name | readonly Name[], Field = Name> {
  /**
   * The group, which a query selects with `eq`: a string, an integer or a boolean. An array or set gives one row for
   * each distinct element. `null` and `""` give no row. Default: all rows are in one group.
   */
  readonly by?: By;
  /** Up to three values that sort a group: `null`, booleans, numbers, dates or strings. The ID breaks ties. */
  readonly order?: Order;
  /** The types of names in `order` and `by`. Declare them for getters and for fields that start as `null`. */
  readonly types?: { readonly [Key in Name & string]?: "date" | "number" | "string" | "boolean" };
  /** The entity has rows only while this value is truthy and not empty. */
  readonly where?: Name;
  /** The members of each row's `value`. Default: none. */
  readonly fields?: readonly Field[];
  /** Changing it refreshes the rows. Every release does that too, so this is for settings that a getter reads. */
  readonly version?: number;
}

/** The key under which an index has its options. Other copies of this package read it. */
export const OPTIONS: unique symbol = Symbol.for("troupe.index");

/** The result of {@link index}. `Group` is `undefined` without `by`, and `Order` is a tuple. */
export interface Index<Value = any, Group = any, Order = any> {
  /** @hidden */
  readonly [OPTIONS]: IndexOptions & { readonly inferred?: [Value, Group, Order] };
}

type Member<E, Name> = E[Name & keyof E];
type GroupOf<T> = T extends string ? T : T extends Iterable<infer Item> ? NonNullable<Item> : NonNullable<T>;
type OrderOf<E, Names> = Names extends string
  ? [Member<E, Names>]
  : { -readonly [I in keyof Names]: Member<E, Names[I]> };
type UpToThree<T> = readonly [] | readonly [T] | readonly [T, T] | readonly [T, T, T];

/**
 * Declares a sorted list of a kind's entities, which clients can query and watch. Assign the result to a static field,
 * whose name becomes the index's name.
 *
 * ```ts
 * static byCity = index(this, { by: "city", order: "starts", where: "open", fields: ["title", "free"] });
 * ```
 *
 * The rows are committed together with the entity's state. A subclass inherits the index, with rows of its own.
 */
export function index<
  E extends object,
  By extends IndexedName<E> = never,
  const Order extends IndexedName<E> | UpToThree<IndexedName<E>> = [],
  Field extends IndexedName<E> = never,
>(
  owner: { readonly prototype: E },
  options?: IndexOptions<IndexedName<E>, By, Order, Field>,
): Index<Pick<E, Field>, [By] extends [never] ? undefined : GroupOf<E[By]>, OrderOf<E, Order>>;
export function index(owner: unknown, options: unknown = {}): Index {
  if (typeof owner !== "function")
    throw new TypeError("an index needs its class: write `static byCity = index(this, { … })`");
  return Object.defineProperty({}, OPTIONS, { value: options }) as Index;
}

/** Returns whether a value was created by {@link index}. */
export function isIndex(value: unknown): value is Index {
  return typeof value === "object" && value !== null && Object.hasOwn(value, OPTIONS);
}
