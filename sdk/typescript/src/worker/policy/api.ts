/** The function `policy`, with which a class declares what clients may do. */
import type { Calls } from "../../types.ts";
import type { Caller } from "../caller.ts";

/**
 * The roles of which a caller needs one. `"@anybody"` is every client, `"@user"` is every client with a name, and
 * `"@self"` is the caller whose name is the entity's ID.
 */
export type Rule = string | readonly string[];

/** A caller's roles in an entity. A false value means none. */
export type Roles = string | readonly string[] | false | 0 | null | undefined;

/** A rule for queries whose roles come from another entity: the one of the kind `of` whose ID is the query's `eq`. */
export interface RolesOf {
  readonly of: string | { readonly prototype: object };
  readonly roles: Rule;
}

/** The parts of a policy for entities of type `E`. Whatever is not listed is denied. */
export interface PolicyOptions<E = any, Static extends PropertyKey = string> {
  /**
   * Returns the roles of a caller who has a name. It can read the entity's fields and `id`, and await its collections.
   * The function cannot change anything or call other entities. An exception is logged and denies, and so does a
   * promise that it creates and neither awaits nor returns. `for await` over an array counts as that,
   * so use `Promise.all`.
   *
   * Roles must not depend on the time, as they are cached for views, watches and children. There, `Date.now()` and
   * `new Date()` deny. In tests and `troupe dev`, they always do.
   */
  readonly roles?: (entity: E, caller: Caller) => Roles | PromiseLike<Roles>;
  /**
   * A kind, as a class or a name, and the field that holds an ID. The caller also has all of its roles in that entity.
   * There is no parent while the field is `""`, `0` or `null`.
   */
  readonly parent?: readonly [kind: string | { readonly prototype: object }, field: keyof E & string];
  /** The rule for each method that clients may call. It also holds if another entity calls for the client. */
  readonly calls?: { readonly [Method in keyof Calls<E>]?: Rule };
  /** The rule for reading the view and for watching. */
  readonly view?: Rule;
  /** The rule for reading the output of tasks. */
  readonly output?: Rule;
  /** The rule for each index that clients may query. Here, `"@self"` is the caller whose name is the query's `eq`. */
  readonly queries?: Readonly<Partial<Record<Static, Rule | RolesOf>>>;
}

// Other copies of this package read these two keys, so their values must keep their form.
/** The key under which a policy has its class and options. */
export const DEFINITION: unique symbol = Symbol.for("troupe.policy");
/** The key under which a class counts the policies that were created for it. */
const POLICY_COUNT = Symbol.for("troupe.policyCount");

/** The result of {@link policy}. */
export interface Policy {
  /** @hidden */
  readonly [DEFINITION]: { readonly owner: object; readonly options: PolicyOptions };
}

/**
 * Declares what clients may do with a kind's entities. Assign the result to a static field of any name.
 *
 * ```ts
 * static access = policy(this, {
 *   roles: (org, caller) => org.members.get(caller.name),
 *   calls: { found: "@user", setRole: "owner" },
 *   view: ["owner", "staff"],
 * });
 * ```
 *
 * A subclass inherits the policy, unless it declares its own. A rule also holds for the calls that entities and tasks make for a client.
 */
export function policy<K extends { readonly prototype: object }>(
  owner: K,
  options: PolicyOptions<K["prototype"], keyof K>,
): Policy {
  if (typeof (owner as unknown) !== "function")
    throw new TypeError("a policy needs its class: write `static access = policy(this, { … })`");
  Object.defineProperty(owner, POLICY_COUNT, { value: policyCount(owner) + 1, configurable: true });
  return Object.defineProperty({}, DEFINITION, { value: { owner, options } }) as Policy;
}

/** Returns how many policies were created for a class, without those of its bases. */
export function policyCount(owner: object): number {
  return (Object.getOwnPropertyDescriptor(owner, POLICY_COUNT)?.value as number | undefined) ?? 0;
}
