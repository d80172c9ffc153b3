/**
 * Makes an entity read-only once its call has ended. A callback or an unawaited promise may still refer to it, and would
 * change an object that is never saved. Reads keep working.
 *
 * Sealing costs about as much as loading a small state, so it is left out for a class that cannot keep `this`.
 */
import { UsedTooLate } from "./faults.ts";

/** Matches the start of a callback that an array calls at once. */
const IMMEDIATE =
  /\.(?:map|flatMap|filter|find\w*|some|every|reduce|sort|toSorted|forEach)\(\s*(?:\([^()]*\)|[\w$]+)\s*=>/g;
/** Matches code that can run later with `this`, or that passes `this` on. */
const MAY_KEEP_THIS = /=>|\b(?:async|function|yield)\b|\bthis\b(?!\s*[.[])/;
/** Matches the start of a policy or index, in which `this` is the class. */
const DECLARATION = /\bstatic\s+[\w$]+\s*=[^;={]*\(\s*this\s*[,)]/g;

const LATE_WRITE = { cause: "the change would be lost; await all work in the method, or use a timer or a task" };

/**
 * Returns whether the code of a class, up to `base`, could use an entity after a method has returned. The function
 * `roles` of its policy only reads, and does not count.
 */
export function mayOutliveCall(cls: Function, base: Function, roles?: Function): boolean {
  if (cls === base) return false;
  const members = Object.values(Object.getOwnPropertyDescriptors(cls.prototype as object)); // decorators replace them
  const sources = members.flatMap(({ value }) => (typeof value === "function" ? [String(value)] : []));
  sources.push(String(cls).replace(/^[^{]*/, "")); // with accessors and private methods
  const withoutPolicy = (source: string) => source.replace(DECLARATION, "").replace(String(roles ?? ""), "");
  return (
    sources.some((source) => MAY_KEEP_THIS.test(withoutPolicy(source).replace(IMMEDIATE, ""))) ||
    mayOutliveCall(Object.getPrototypeOf(cls) as Function, base, roles)
  );
}

/** Makes each later write to the entity's fields throw, also inside of their arrays, objects, maps and sets. */
export function seal(entity: object): void {
  const title = entity.constructor.name; // accessors that refer to the entity would keep its invocation in memory
  for (const [name, value] of Object.entries(entity) as [string, unknown][]) {
    const refuse = (): never => {
      throw new UsedTooLate(`${title}.${name}`, LATE_WRITE);
    };
    let view: unknown;
    Reflect.defineProperty(entity, name, { get: () => (view ??= readOnly(value, refuse, new Map())), set: refuse });
  }
  Reflect.setPrototypeOf(entity, guardOf(Object.getPrototypeOf(entity) as object));
}

const guards = new WeakMap<object, object>();

/** Returns a prototype that refuses new fields. A non-extensible object would throw an error that ends the worker. */
function guardOf(prototype: object): object {
  let guard = guards.get(prototype);
  if (guard === undefined) {
    guard = new Proxy(Object.create(prototype) as object, {
      set(_, name): never {
        throw new UsedTooLate(`${prototype.constructor.name}.${String(name)}`, LATE_WRITE);
      },
    });
    guards.set(prototype, guard);
  }
  return guard;
}

/** Returns a copy that cannot be changed. The value itself may be a constant of the module, or part of the next call. */
function readOnly(value: unknown, refuse: () => never, copies: Map<unknown, unknown>): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  const inner = (member: unknown): unknown => readOnly(member, refuse, copies);
  if (value instanceof Map || value instanceof Set) {
    const copy = value instanceof Map ? new Map() : new Set();
    copies.set(value, copy);
    for (const [key, member] of value.entries()) {
      if (copy instanceof Map) copy.set(key, inner(member));
      else copy.add(inner(member));
    }
    return withoutMutators(copy, refuse);
  }
  if (value instanceof Date) return withoutMutators(new Date(value), refuse);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (!Array.isArray(value) && prototype !== null && Object.getPrototypeOf(prototype) !== null) return value;
  const copy: object = Array.isArray(value) ? [] : Object.create(prototype as object | null);
  const view = new Proxy(copy, { set: refuse, deleteProperty: refuse, defineProperty: refuse });
  copies.set(value, view);
  for (const [key, member] of Object.entries(value))
    Object.defineProperty(copy, key, { value: inner(member), enumerable: true, writable: true, configurable: true });
  return view;
}

function withoutMutators(copy: object, refuse: () => never): object {
  for (const name of Object.getOwnPropertyNames(Object.getPrototypeOf(copy)))
    if (/^(set|add$|delete$|clear$)/.test(name)) Object.defineProperty(copy, name, { value: refuse });
  return copy;
}
