/**
 * Values as JSON texts, and back. Most are what JSON has, and `JSON` itself writes and reads them. Beside these a `Date`,
 * `Map`, `Set` and `bigint` are kept, in forms that people can read; whatever else JSON would lose or change without a
 * word, such as `NaN`, is refused by its name.
 *
 * | value | its JSON |
 * | --- | --- |
 * | `Date` | `{"$date":"2030-12-24T18:00:00.000Z"}` |
 * | `Map`, `Set` | `{"$map":[["key","value"]]}`, `{"$set":["value"]}` |
 * | `bigint` | `9007199254740993`; `{"$bigint":"7"}` if it could be a `number` as well |
 *
 * A plain object that looks like one of the forms has one more `$` in JSON.
 *
 * Left out are members that are `undefined`, those whose key is a symbol, and what a list has beside its items. `-0` becomes
 * `0`, and an object that is in two places becomes two equal ones.
 */
import { isWellFormed } from "./unicode.ts";

const DEPTH_MAX = 100; // of objects and lists in each other; a node's frame may have 128
const LARGE = 2 ** 53; // from there on a `number` cannot hold each whole number

/** Returns the JSON text of a value; `undefined` is `null`. Throws a TypeError that names what cannot be kept. */
export function write(value: unknown, name: string): string {
  if (value === undefined) return "null";
  if (!isPlain(value)) return spell(value, name, []);
  const text = JSON.stringify(value);
  return text.includes("\\ud") ? spell(value, name, []) : text;
}

/**
 * Returns whether `JSON.stringify` keeps all of a value, and `JSON.parse` has lost nothing of it. That is so for nearly all,
 * and this is quick to tell: the rest is up to `spell` and `revive`.
 */
export function isPlain(value: unknown, depth = DEPTH_MAX): boolean {
  switch (typeof value) {
    case "string":
    case "boolean":
      return true;
    case "number":
      return value < LARGE && value > -LARGE; // NaN is neither
    case "object": {
      if (value === null) return true;
      if (depth === 0) return false;
      if (Array.isArray(value)) {
        for (let i = 0; i < value.length; i++) if (!isPlain(value[i], depth - 1)) return false;
        return true;
      }
      if (Object.getPrototypeOf(value) !== Object.prototype) return false;
      for (const key in value) {
        const member = (value as Record<string, unknown>)[key];
        if (key.charCodeAt(0) === 36 /* $ */ || (member !== undefined && !isPlain(member, depth - 1))) return false;
      }
      return true;
    }
    default:
      return false;
  }
}

// ---- writing what JSON does not have ----

/** Writes one value after the other. `around` are the objects that contain this one. */
function spell(value: unknown, name: string, around: object[]): string {
  switch (typeof value) {
    case "string":
      if (!isWellFormed(value)) throw new TypeError(`${name} has half of a character that was cut in two`);
      return JSON.stringify(value);
    case "boolean":
      return String(value);
    case "number":
      if (value - value !== 0) throw new TypeError(`${name} is ${value}, which cannot be kept: use null`);
      return JSON.stringify(value);
    case "bigint":
      return isHeld(String(value)) ? `{"$bigint":"${value}"}` : String(value);
    case "undefined":
      throw new TypeError(`${name} is undefined, which cannot be kept there: use null`);
    case "object":
      return value === null ? "null" : spellObject(value, name, around);
    default:
      throw new TypeError(`${name} is a ${typeof value}, which cannot be kept`);
  }
}

function spellObject(value: object, name: string, around: object[]): string {
  if (around.includes(value)) throw new TypeError(`${name} contains itself, which cannot be kept`);
  if (around.length > DEPTH_MAX) throw new TypeError(`${name} is inside of more than ${DEPTH_MAX} others`);
  around.push(value);
  const text = spellMembers(value, name, around);
  around.pop();
  return text;
}

function spellMembers(value: object, name: string, around: object[]): string {
  const item = (member: unknown, i: number) => spell(member, `${name}.${i}`, around);
  if (Array.isArray(value)) return `[${Array.from(value, item).join()}]`;
  if (value instanceof Date) {
    if (Number.isNaN(value.getTime())) throw new TypeError(`${name} is an invalid Date`);
    return `{"$date":"${value.toISOString()}"}`;
  }
  if (value instanceof Set) return `{"$set":[${Array.from(value, item).join()}]}`;
  if (value instanceof Map) {
    const entry = ([key, of]: [unknown, unknown], i: number) => `[${item(key, i)},${item(of, i)}]`;
    return `{"$map":[${Array.from(value as Map<unknown, unknown>, entry).join()}]}`;
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    throw new TypeError(`${name} is ${described(value)}`);
  }
  return `{${spellEntries(value, name, around).join()}}`;
}

/** Returns the members of an object as JSON has them: `"seat":7`. Those that are `undefined` are left out. */
function spellEntries(value: object, name: string, around: object[]): string[] {
  const entries = Object.entries(value).filter(([, member]) => member !== undefined);
  const more = entries.length === 1 && FORM.test(entries[0]![0]) ? "$" : "";
  return entries.map(
    ([key, member]) => `${spell(more + key, name, around)}:${spell(member, `${name}.${key}`, around)}`,
  );
}

/** Says of an object of a class what it is, and what to use in its place. */
function described(value: object): string {
  const name = value.constructor.name;
  if (!Object.hasOwn(Object.getPrototypeOf(value) as object, "constructor"))
    return "an object with another prototype, as the key `__proto__` sets it: use a Map for keys that others choose";
  if (value instanceof Promise) return "a Promise: an `await` is missing";
  if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) return `of the class ${name}: use a text in base64`;
  return `of the class ${name}, whose methods would be lost: use a plain object, such as {...it}`;
}

// ---- reading ----

/** Returns the value of a JSON text. Whole numbers that a `number` cannot hold are `bigint`. */
export function read(text: string): any {
  const value: unknown = JSON.parse(text);
  return isPlain(value) ? value : revive(JSON.parse(text.replace(TOKENS, markLarge)));
}

const TOKENS = /"(?:[^"\\]+|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

function markLarge(token: string): string {
  return token.startsWith('"') || /[.eE]/.test(token) || isHeld(token) ? token : `{"$bigint":"${token}"}`;
}

/** Returns whether a `number` has these digits. */
function isHeld(digits: string): boolean {
  return digits === "-0" || String(Number(digits)) === digits;
}

/** Puts a `Date` and its like in place of their forms. */
function revive(value: any): unknown {
  if (typeof value !== "object" || value === null) return value;
  const keys = Object.keys(value);
  for (const key of keys) {
    const made = revive(value[key]);
    if (made !== value[key]) put(value, key, made);
  }
  const key = keys.length === 1 ? keys[0]! : "";
  return FORM.test(key) ? readForm(key, value) : value;
}

/** Sets a member, also if it is called `__proto__`. */
export function put(object: object, key: string, value: unknown): void {
  Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true });
}

const FORM = /^\$+(?:date|map|set|bigint)$/;

/** Returns what a form with this one key stands for: the form itself if nobody writes it so. */
function readForm(key: string, form: Record<string, any>): unknown {
  const value = form[key];
  switch (key) {
    case "$date": {
      const date = new Date(typeof value === "string" ? value : NaN);
      return !Number.isNaN(date.getTime()) && date.toISOString() === value ? date : form;
    }
    case "$bigint":
      return typeof value === "string" && /^(?:0|-?[1-9]\d*)$/.test(value) ? BigInt(value) : form;
    case "$set":
      return Array.isArray(value) ? new Set(value) : form;
    case "$map":
      return Array.isArray(value) && value.every((e) => Array.isArray(e) && e.length === 2) ? new Map(value) : form;
    default:
      return { [key.slice(1)]: value };
  }
}
