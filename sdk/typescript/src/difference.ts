/** Compares a value with what was read back of it. Members that are `undefined` count as missing. */
import { baseOf } from "./subclasses.ts";
import { read } from "./values.ts";

/** Throws a TypeError if a value differs from what its JSON `text` is read as. */
export function checkReadBack(value: unknown, text: string, name: string, what: "state" | "entry"): void {
  const lost = difference(value, read(text), name);
  if (lost !== undefined) throw new TypeError(`${lost} would not be the same when the ${what} is read back`);
}

/** Returns the path of the first difference in value or type, or `undefined` if there is none. */
export function difference(before: unknown, after: unknown, path: string): string | undefined {
  if (typeof before !== "object" || before === null || typeof after !== "object" || after === null)
    return Object.is(before, after) ? undefined : path;
  if (tagOf(before) !== tagOf(after)) return path;
  if (before instanceof Date && Number(before) !== Number(after)) return path;
  if (before instanceof Map || before instanceof Set) {
    const found = difference([...before], [...(after as Iterable<unknown>)], path);
    if (found !== undefined) return found;
  }
  for (const key of new Set([...keysOf(before), ...keysOf(after)])) {
    const found = difference(ownOf(before, key), ownOf(after, key), `${path}.${String(key)}`);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Returns the type by its name, since test runners have an `Object` and an `Array` of their own. */
function tagOf(value: object): string {
  return "constructor" in Object(Object.getPrototypeOf(value) ?? Object.create(null))
    ? (baseOf(value) ?? Object.prototype.toString.call(value))
    : "no prototype";
}

function keysOf(value: object): PropertyKey[] {
  return Reflect.ownKeys(value).filter((key) => Object.prototype.propertyIsEnumerable.call(value, key));
}

function ownOf(value: object, key: PropertyKey): unknown {
  return Object.hasOwn(value, key) ? Reflect.get(value, key) : undefined;
}
