/**
 * Freezes objects whose changes would not be saved, so that a write throws where it is made: the state in a `read` method,
 * the state and entries of a call that has finished, and static fields.
 */
import { baseOf } from "../subclasses.ts";
import { classOf } from "../values.ts";

const MUTATOR = /^(?:set|getOrInsert|add$|delete$|clear$)/; // of Date, Map and Set
// Engines give these errors no code. The phrases are those of V8 and JavaScriptCore.
const FROZEN_WRITE = /read.?only|not extensible|^(?:Cannot|Unable to) (?:add|delete|redefine|remove) /;

const NO_BYTES: readonly Uint8Array[] = [];

const guards = new WeakMap<object, object>();

/**
 * Adds the arrays, plain objects, maps, sets, dates and bytes in a value to `found`. A value that was not just decoded can
 * contain itself, and needs `seen`.
 */
export function collect(value: unknown, found: object[], seen?: Set<object>): object[] {
  if (typeof value !== "object" || value === null) return found;
  if (seen !== undefined) {
    if (seen.has(value) || !isData(value)) return found;
    seen.add(value);
  }
  found.push(value);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) if (typeof value[i] === "object") collect(value[i], found, seen);
  } else if (!isBuiltIn(value)) {
    for (const key in value) {
      const member = (value as Record<string, unknown>)[key];
      if (typeof member === "object") collect(member, found, seen);
    }
  } else if (value instanceof Map || value instanceof Set) {
    value.forEach((member: unknown, key: unknown) =>
      collect(key, collect(member === key ? null : member, found, seen), seen),
    );
  }
  return found;
}

/** Returns false for objects that manage themselves, such as a client, a schema or a module. */
function isData(value: object): boolean {
  if (baseOf(value) !== undefined || (ArrayBuffer.isView(value) && isBuiltIn(value))) return true;
  return (
    !("~standard" in value || Symbol.toStringTag in value || isBuiltIn(value)) &&
    ["Object", ""].includes(classOf(value)!)
  );
}

/** Freezes the result of `collect`. Returns the bytes among the objects, which cannot be frozen. */
export function freeze(objects: readonly object[]): readonly Uint8Array[] {
  let bytes: Uint8Array[] | undefined;
  for (const object of objects) {
    if (Array.isArray(object) || !isBuiltIn(object)) {
      Object.freeze(object);
    } else if (ArrayBuffer.isView(object)) {
      (bytes ??= []).push(object as Uint8Array);
    } else if (Object.isExtensible(object)) {
      Reflect.setPrototypeOf(object, guardOf(Object.getPrototypeOf(object) as object, object));
      Object.freeze(object);
    }
  }
  return bytes ?? NO_BYTES;
}

/** Returns a copy of a date, map or set that `Object.freeze` has left changeable, and that `freeze` can no longer guard. */
export function lockable(value: unknown): unknown {
  if (typeof value !== "object" || value === null || Object.isExtensible(value)) return value;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Map.prototype) return new Map(value as Map<unknown, unknown>);
  if (prototype === Set.prototype) return new Set(value as Set<unknown>);
  return prototype === Date.prototype ? new Date(value as Date) : value;
}

/** Returns whether data other than an array is a date, a map, a set or bytes. Symbols are the quickest way to tell. */
function isBuiltIn(value: object): boolean {
  return (value as Set<unknown>)[Symbol.iterator] !== undefined || (value as Date)[Symbol.toPrimitive] !== undefined;
}

/** Returns a prototype for a date, map or set whose methods cannot change it. `Object.freeze` does not prevent that. */
function guardOf(prototype: object, example: object): object {
  let guard = guards.get(prototype);
  if (guard === undefined) {
    const base = baseOf(example)!;
    const refuse = (): never => {
      throw new TypeError(`Cannot change a read only ${base}`);
    };
    guard = Object.create(prototype) as object;
    Object.defineProperty(guard, "constructor", { value: prototype.constructor }); // for `classOf`
    for (const name of Object.getOwnPropertyNames({ Date, Map, Set, Array }[base].prototype))
      if (MUTATOR.test(name)) Object.defineProperty(guard, name, { value: refuse });
    guards.set(prototype, guard);
  }
  return guard;
}

/** If an error comes from a write to a frozen object, adds the likely cause to its message and returns true. */
export function explainFrozenWrite(error: unknown, cause: string): boolean {
  if (!(error instanceof Error) || error.name !== "TypeError" || !FROZEN_WRITE.test(error.message)) return false;
  const { message, stack } = error;
  if (message.endsWith(cause)) return true;
  // V8 quotes the source of a class whose static field is assigned.
  Reflect.set(error, "message", `${message.replace(/ of function '.*/s, "")}. ${cause}`);
  Reflect.set(
    error,
    "stack",
    stack?.replace(message, () => error.message),
  );
  return true;
}
