/** Looks at each class of entities once. */
import type { KindClass } from "../types.ts";
import { Entity, type EntityClass } from "./entity.ts";
import { Kind } from "./kind.ts";

/** The error message for a class of which `isForeign` is true. */
export const FOREIGN =
  "the class extends the Entity of another copy of the package troupe. Build the bundle with this release, or with " +
  '--external:troupe; in a test, import "troupe/test" before the bundle';

const known = new WeakMap<object, Kind>();

/** Returns what is known of a class of entities. Throws a Mistake if it cannot be a kind. */
export function kindOf(cls: KindClass): Kind {
  let kind = known.get(cls);
  if (kind === undefined) {
    if (isForeign(cls)) throw new TypeError(FOREIGN);
    if (!isKind(cls)) throw new TypeError(`expected an Entity subclass, such as Venue, not a ${typeof cls}`);
    kind = new Kind(cls, Entity);
    known.set(cls, kind);
  }
  return kind;
}

/** Returns whether a value is a class of entities. */
export function isKind(value: unknown): value is EntityClass {
  return typeof value === "function" && value.prototype instanceof Entity;
}

/** Returns whether a value is a class of entities from a copy of this package that does not share its Entity (shared.ts). */
export function isForeign(value: unknown): boolean {
  if (typeof value !== "function" || value === Entity || value.prototype instanceof Entity) return false;
  return "calls" in value && typeof value.prototype?.startTimer === "function";
}
