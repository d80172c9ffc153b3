/**
 * Values as JSON texts, and back. Most are what JSON has, and `JSON` itself writes and reads them. A few more types are
 * kept in forms that people can read. Whatever else JSON would lose or change, such as `NaN`, is refused by its name.
 *
 * | value | its JSON |
 * | --- | --- |
 * | `Date` | `{"$date":"2030-12-24T18:00:00.000Z"}` |
 * | `Map`, `Set` | `{"$map":[["key","value"]]}`, `{"$set":["value"]}` |
 * | `Uint8Array` | `{"$uint8array":"aGk="}` |
 * | `bigint` | `9007199254740993`; `{"$bigint":"7"}` if it could be a `number` as well |
 * | an object without a prototype | an ordinary object, with a space and a tab after its `{` |
 *
 * The last one has no form of its own, so that other languages, SQL and older workers still see the same object. Nodes pass
 * JSON on as it is. A plain object that looks like one of the forms has one more `$` in JSON.
 *
 * An instance of a subclass of `Array`, `Date`, `Map` or `Set` cannot be stored. In a reply or message it is converted to that
 * class, unless it has members of its own, which would be lost.
 *
 * Members that are `undefined` are left out, and an object that is in two places becomes two equal ones. Keys that are
 * symbols, and what a list has beside its items, are too slow to look for here: strict mode finds them (`difference.ts`).
 */
import { BadValue } from "./badvalue.ts";
import { fromBase64, toBase64 } from "./base64.ts";
import { baseOf, describeConversion } from "./subclasses.ts";
import { isWellFormed } from "./unicode.ts";

const DEPTH_MAX = 100; // of objects and lists in each other; a node's frame may have 128
const LARGE = 2 ** 53; // from there on a `number` cannot hold each whole number
const DIGITS_MAX = 100_000; // of a bigint; converting millions of them takes many seconds
const FAKE_DATE = /^(?:Clock|Mock)Date$/; // the subclasses that fake timers put in the place of Date
const BARE = "{ \t"; // begins an object without a prototype

/** The key that marks tables and logs. */
export const COLLECTION: unique symbol = Symbol();

/** Returns the JSON text of a value; `undefined` is `null`. Throws a TypeError that names what cannot be kept. */
export function write(value: unknown, name: string): string {
  if (value === undefined) return "null";
  if (!isPlain(value)) return spell(value, name, []);
  const text = JSON.stringify(value);
  return text.includes("\\ud") ? spell(value, name, []) : text;
}

let isStoring = false;

/** Like `write`, for a value that its author will read back: a state, an entry or a checkpoint. */
export function writeStored(value: unknown, name: string): string {
  isStoring = true;
  try {
    return write(value, name);
  } finally {
    isStoring = false;
  }
}

/**
 * Returns whether `JSON.stringify` keeps all of a value, and `JSON.parse` has lost nothing of it. That is so for nearly all,
 * and this is quick to tell: the rest is up to `spell` and `readCarefully`.
 */
export function isPlain(value: unknown, depth = DEPTH_MAX): boolean {
  switch (typeof value) {
    case "string":
    case "boolean":
      return true;
    case "number":
      return value > 0 ? value < LARGE : value < 0 ? value > -LARGE : Object.is(value, 0); // neither -0 nor NaN
    case "object": {
      if (value === null) return true;
      if (depth === 0) return false;
      if (Array.isArray(value)) {
        if (value.constructor !== Array) return false;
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
      if (!isWellFormed(value)) throw new TypeError(`${name} contains an unpaired surrogate`);
      return JSON.stringify(value);
    case "boolean":
      return String(value);
    case "number":
      if (value - value !== 0) throw new TypeError(`${name} is ${value}, which cannot be serialized: use null`);
      return Object.is(value, -0) ? "-0" : JSON.stringify(value);
    case "bigint": {
      const digits = String(value);
      if (digits.length > DIGITS_MAX)
        throw new BadValue(`${name} has more than ${DIGITS_MAX} digits`, "RESOURCE_EXHAUSTED");
      return isHeld(digits) ? `{"$bigint":"${digits}"}` : digits;
    }
    case "undefined":
      throw new TypeError(`${name} is undefined, which cannot be serialized here: use null`);
    case "object":
      return value === null ? "null" : spellObject(value, name, around);
    default:
      throw new TypeError(`${name} is a ${typeof value}, which cannot be serialized`);
  }
}

function spellObject(value: object, name: string, around: object[]): string {
  if (around.includes(value)) throw new TypeError(`${name} contains itself and cannot be serialized`);
  if (around.length > DEPTH_MAX)
    throw new BadValue(`${name} is nested more than ${DEPTH_MAX} levels deep`, "RESOURCE_EXHAUSTED");
  around.push(value);
  const text = spellMembers(value, name, around);
  around.pop();
  return text;
}

function spellMembers(value: object, name: string, around: object[], cls = classOf(value)): string {
  const item = (member: unknown, i: number) => spell(member, `${name}.${i}`, around);
  switch (cls) {
    case "Array":
      return `[${Array.from(value as unknown[], item).join()}]`;
    case "Date":
      if (Number.isNaN(Number(value))) throw new TypeError(`${name} is an invalid Date`);
      return `{"$date":"${new Date(Number(value)).toISOString()}"}`;
    case "Set":
      return `{"$set":[${Array.from(value as Set<unknown>, item).join()}]}`;
    case "Map": {
      const entry = ([key, of]: [unknown, unknown], i: number) => `[${item(key, i)},${item(of, i)}]`;
      return `{"$map":[${Array.from(value as Map<unknown, unknown>, entry).join()}]}`;
    }
    case "Uint8Array":
      return `{"$uint8array":"${toBase64(value as Uint8Array)}"}`;
    case "Object":
      return `{${spellEntries(value, name, around).join()}}`;
    case "":
      return `${BARE}${spellEntries(value, name, around).join()}}`;
    default:
      return spellSubclass(value, name, around);
  }
}

/** Writes an object as the built-in class that its own class extends. Throws for other classes. */
function spellSubclass(value: object, name: string, around: object[]): string {
  const base = baseOf(value);
  if (base === undefined) throw new TypeError(`${name} is ${described(value)}`);
  if (isStoring) throw new TypeError(describeConversion(value, name));
  const { toJSON } = value as { toJSON?: unknown };
  const form: unknown = base === "Array" && typeof toJSON === "function" ? toJSON.call(value) : value;
  const items = base === "Array" ? (value as unknown[]).length : 0;
  const lost = Object.entries(value).find(([, member], i) => i >= items && member !== undefined);
  if (form === value && lost !== undefined) {
    throw new TypeError(
      `${name} is an instance of a subclass of ${base}, whose member ${lost[0]} would be lost: use a plain ${base} or object`,
    );
  }
  return form === value ? spellMembers(value, name, around, base) : spell(form, name, around);
}

/**
 * Returns the name of the built-in class that an object is directly of, or "" if it inherits nothing. Goes by names, since
 * test runners and frames have built-in classes of their own.
 */
export function classOf(value: object): string | undefined {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null) return Array.isArray(value) ? "Array" : "";
  const above = Object.getPrototypeOf(prototype) as object | null;
  if (above === null && Reflect.ownKeys(prototype).length === 0) return ""; // as parsers of query strings make them
  const tag = Object.prototype.toString.call(value).slice("[object ".length, -1);
  const own: unknown = Object.hasOwn(prototype, "constructor") ? prototype.constructor : undefined;
  if (typeof own !== "function") return undefined;
  if (above === null) return own.name === "Object" ? "Object" : undefined;
  if (tag === "Date" && (own === Date || FAKE_DATE.test(own.name))) return tag;
  return own.name === tag && tag !== "Object" ? tag : undefined;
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
  const prototype = Object.getPrototypeOf(value) as object;
  if (!Object.hasOwn(prototype, "constructor") || typeof prototype.constructor !== "function")
    return (
      "an object with a modified prototype, possibly through the key `__proto__`: use a Map for user-supplied " + "keys"
    );
  const name = prototype.constructor.name;
  if (value instanceof RegExp || value instanceof Error || value instanceof URL)
    return `an instance of ${name}, which cannot be serialized: use String(value)`;
  if (COLLECTION in value) return "a table or log, which can only be a field: read its entries instead";
  if (value instanceof Promise) return "a Promise: an `await` is missing";
  if (value instanceof Uint8Array || value instanceof ArrayBuffer)
    return `an instance of ${name}: use new Uint8Array(value)`;
  const instead = ArrayBuffer.isView(value)
    ? "a plain array, such as [...value]"
    : "a plain object, such as {...value}";
  return `an instance of ${name}, whose methods would be lost: use ${instead}`;
}

// ---- reading ----

/** Returns the value of a JSON text. Whole numbers that a `number` cannot hold are `bigint`. */
export function read(text: string): any {
  const value: unknown = JSON.parse(text);
  return isReady(value, text) ? value : readCarefully(text);
}

/** Returns whether `JSON.parse` has made the right value of a text. */
export function isReady(parsed: unknown, text: string): boolean {
  return isPlain(parsed) && !(text.includes("\t") && text.includes(BARE));
}

// No pattern matches a whole string: one with millions of escapes would overflow the stack of the engine.
// Up to 1,000 escapes form one token, because a callback for each would take seconds.
const TOKENS = /\\.(?:[^"\\]{0,99}\\.){0,999}|"|\{ \t\s*\}?|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;
const BARE_KEY = "\ud800"; // no node lets a lone surrogate through

/** Reads a JSON text that has forms, large numbers, or objects without a prototype. */
export function readCarefully(text: string): unknown {
  let inString = false;
  const marked = text.replace(TOKENS, (token) => {
    if (token === '"') inString = !inString;
    if (inString || token === '"') return token;
    if (token.startsWith(BARE)) return `{"${BARE_KEY}":0${token.endsWith("}") ? "}" : ","}`;
    return token.length > DIGITS_MAX || /[.eE]/.test(token) || isHeld(token) ? token : `{"$bigint":"${token}"}`;
  });
  return revive(JSON.parse(marked));
}

/** Returns whether a `number` has these digits. */
function isHeld(digits: string): boolean {
  return digits === "-0" || String(Number(digits)) === digits;
}

/** Puts a `Date` and its like in place of their forms. */
function revive(value: any): unknown {
  if (typeof value !== "object" || value === null) return value;
  const isBare = Object.hasOwn(value, BARE_KEY) && Reflect.deleteProperty(value, BARE_KEY);
  const keys = Object.keys(value);
  for (const key of keys) {
    const made = revive(value[key]);
    if (made !== value[key]) put(value, key, made);
  }
  const key = keys.length === 1 ? keys[0]! : "";
  const made = FORM.test(key) ? readForm(key, value) : value;
  return isBare && Object.getPrototypeOf(made) === Object.prototype ? Object.setPrototypeOf(made, null) : made;
}

/** Returns whether a value contains a number that was too large to read. */
export function hasInfinity(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return value === Infinity || value === -Infinity;
  if (value instanceof Uint8Array) return false;
  return (value instanceof Map || value instanceof Set ? [...value] : Object.values(value)).some(hasInfinity);
}

/** Sets a member, also if it is called `__proto__`. */
export function put(object: object, key: string, value: unknown): void {
  Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true });
}

const FORM = /^\$+(?:date|map|set|bigint|uint8array)$/;

/** Returns what a form with this one key stands for: the form itself if nobody writes it so. */
function readForm(key: string, form: Record<string, any>): unknown {
  const value = form[key];
  switch (key) {
    case "$date": {
      const date = new Date(typeof value === "string" ? value : NaN);
      return !Number.isNaN(date.getTime()) && date.toISOString() === value ? date : form;
    }
    case "$bigint":
      return typeof value === "string" && value.length <= DIGITS_MAX && /^(?:0|-?[1-9]\d*)$/.test(value)
        ? BigInt(value)
        : form;
    case "$uint8array":
      return fromBase64(value) ?? form;
    case "$set":
      return Array.isArray(value) ? new Set(value) : form;
    case "$map":
      return Array.isArray(value) && value.every((e) => Array.isArray(e) && e.length === 2) ? new Map(value) : form;
    default:
      return { [key.slice(1)]: value };
  }
}
