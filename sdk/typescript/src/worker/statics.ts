/**
 * Watches static lists, maps, sets and objects. All entities of a worker share them, and they are never saved, so they
 * must be constants.
 */
import { inspect } from "node:util";
import { baseOf } from "../subclasses.ts";
import type { EntityClass } from "./entity.ts";

const BYTES_MAX = 4096; // a larger typed array, such as the content of a file, takes too long to compare
const WHOLE = { depth: null, maxArrayLength: null, maxStringLength: null, customInspect: false };

/** The static members of a class that could be changed in place. */
export class Statics {
  readonly #cls: EntityClass;
  readonly #constants = new Map<string, string>(); // by name, as text

  /** Looks at a class of `base`, which is Entity. */
  constructor(cls: EntityClass, base: EntityClass) {
    this.#cls = cls;
    for (let owner = cls; owner !== base; owner = Object.getPrototypeOf(owner) as EntityClass) {
      for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(owner))) {
        if (!(name in base) && isContainer(value) && Reflect.get(cls, name) === value)
          this.#constants.set(name, inspect(value, WHOLE));
      }
    }
  }

  #blame(name: string): string {
    return (
      `${this.#cls.name}.${name} has changed, but is shared by all entities of a worker and is never saved. ` +
      "To save it for each entity, remove `static`; to share it, make it a variable of the module"
    );
  }

  /** Says which constant has changed since the last look, if one has. */
  changed(): string | undefined {
    for (const [name, before] of this.#constants) {
      const now = inspect(Reflect.get(this.#cls, name), WHOLE);
      this.#constants.set(name, now);
      if (now !== before) return this.#blame(name);
    }
    return undefined;
  }
}

function isContainer(value: unknown): boolean {
  if (typeof value !== "object" || value === null || "~standard" in value) return false;
  if (ArrayBuffer.isView(value)) return value.byteLength <= BYTES_MAX;
  const prototype: unknown = Object.getPrototypeOf(value);
  return baseOf(value) !== undefined || prototype === null || Object.getPrototypeOf(prototype) === null;
}
