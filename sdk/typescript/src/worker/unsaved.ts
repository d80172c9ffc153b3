/**
 * The members of a class that are not saved. Static fields become read-only, because all entities of a worker share them.
 * Private and symbol-keyed fields are refused, because each call would start with their first values.
 */
import { resolve } from "node:path";
import { classOf } from "../values.ts";
import type { Entity } from "./entity.ts";
import { isOwn } from "./faults.ts";
import { collect, freeze, lockable } from "./frozen.ts";
import { placeOf } from "./places.ts";

/** The advice for a static field that changes. */
export const STATIC_CURE = "remove `static` to save it for each entity, or make it a module variable to share it";

const BYTES_MAX = 4096; // a larger typed array, such as the content of a file, takes too long to compare
// A compiler turns `#name` into these calls if its target is older than ES2022.
const LOWERED = /\b__(?:private(?:Get|Set|Wrapper)|classPrivateField[GS]et)\(this, _([\w$]+)(?:\)|, (?!\w+, "[ma]"))/g;
const LITERAL = String.raw`(?:-?\d[\w.]*|"[^"]*"|'[^']*'|true|false)\s*[;\n}]`;
const CHANGE = String.raw`\s*(?:\+\+|--|(?:[-+*/%&|^?]{0,2}|<<|>>>?)=(?![=>]))`;

/** The read-only static fields of a class. */
export class Statics {
  readonly #bytes: [name: string, now: Uint8Array, first: Uint8Array][] = [];

  /** Locks the fields of a class up to `base`, whose names are the options of a kind. */
  constructor(cls: Function, base: Function) {
    for (let owner = cls; owner !== base; owner = Object.getPrototypeOf(owner) as Function) {
      for (const [name, { value, writable }] of Object.entries(Object.getOwnPropertyDescriptors(owner)))
        if (!(name in base) && writable !== undefined && typeof value !== "function") this.#lock(owner, name, value);
    }
  }

  #lock(owner: Function, name: string, given: unknown): void {
    const value = lockable(given);
    for (const { buffer, byteOffset, byteLength } of freeze(objectsOf(value, new Set()))) {
      const now = new Uint8Array(buffer, byteOffset, byteLength);
      if (byteLength <= BYTES_MAX) this.#bytes.push([`${owner.name}.${name}`, now, now.slice()]);
    }
    Reflect.defineProperty(owner, name, { value, writable: false });
  }

  /** Throws a TypeError if a typed array has changed, which cannot be frozen, and restores it. */
  check(): void {
    for (const [name, now, first] of this.#bytes) {
      if (Buffer.compare(now, first) === 0) continue;
      now.set(first);
      throw new TypeError(`${name} is static and cannot be changed: ${STATIC_CURE}`);
    }
  }
}

/** Returns the data in a static value, and the instances of the project's classes with their data. */
function objectsOf(value: unknown, seen: Set<object>): object[] {
  if (typeof value !== "object" || value === null || seen.has(value)) return [];
  if (!isInstanceOfProject(value)) return collect(value, [], seen);
  seen.add(value);
  return [value, ...Object.values(value).flatMap((member) => objectsOf(member, seen))];
}

/** A library's object, such as a client, manages itself. Only TypeScript files are known not to be bundled libraries. */
function isInstanceOfProject(value: object): boolean {
  let prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null || classOf(value) !== undefined || "~standard" in value || Symbol.iterator in value)
    return false;
  for (; Object.getPrototypeOf(prototype) !== null; prototype = Object.getPrototypeOf(prototype) as object) {
    const place = typeof prototype.constructor === "function" ? placeOf(prototype.constructor) : "";
    if (!/\.[cm]?tsx?:\d+$/.test(place) || place.includes("node_modules") || isOwn(resolve(place))) return false;
  }
  return true;
}

/** Returns what is wrong with the first field of a class that cannot be saved, if there is one. `made` is a new entity. */
export function unsavedField(made: Entity, base: Function): string | undefined {
  const symbol = Object.getOwnPropertySymbols(made).find((key) =>
    Object.prototype.propertyIsEnumerable.call(made, key),
  );
  if (symbol !== undefined) return `has the field ${String(symbol)}, which cannot be saved: give it a name`;
  for (let cls = made.constructor; cls !== base; cls = Object.getPrototypeOf(cls) as Function) {
    const problem = privateField(String(cls));
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** Looks for a private field in the source of a class, since no reflection shows one. */
function privateField(source: string): string | undefined {
  const used = new Set(Array.from(source.matchAll(/\.#([\p{ID_Continue}$]+)/gu), ([, name]) => name!));
  for (const name of used) {
    const pattern = `#${name.replaceAll("$", "\\$")}(?![\\w$])`;
    const has = (before: string, after: string) => new RegExp(before + pattern + after).test(source);
    const isField = has(String.raw`(?:[;{}]|\n)\s*(?:accessor\s+)?`, String.raw`\s*[=;}\n]`);
    if (isField) return instanceProblem(name);
    if (!has(String.raw`\bstatic\s+`, String.raw`\s*[=;}\n]`)) continue; // a method or an accessor
    const isChanged = has(String.raw`\.`, CHANGE) || has(String.raw`(?:\+\+|--)[\w$]+\.`, "");
    if (isChanged || !has(String.raw`\bstatic\s+`, String.raw`\s*=\s*` + LITERAL))
      return `has the static field #${name}, which all entities share: make it a module variable, or a field without \`static\` and \`#\``;
  }
  const [lowered] = source.matchAll(LOWERED);
  return lowered && instanceProblem(lowered[1]!);
}

function instanceProblem(name: string): string {
  return `has the private field #${name}, which cannot be saved: write \`private ${name}\`, or use a module constant`;
}
