/**
 * Finds static lists, maps, sets and objects. All entities of a worker share them, and they are never saved. An empty one is
 * reported when the class is loaded. Others are taken for constants, and reported if they change.
 */
import { inspect } from "node:util";
import type { EntityClass } from "./entity.ts";
import { Mistake } from "./faults.ts";

const BYTES_MAX = 4096; // a larger typed array, such as the content of a file, takes too long to compare
const WHOLE = { depth: null, maxArrayLength: null, maxStringLength: null, customInspect: false };

/** The static members of a class that could be changed in place. */
export class Statics {
  /** Problems found when the class is loaded. */
  readonly mistakes: Mistake[] = [];
  readonly #cls: EntityClass;
  readonly #constants = new Map<string, string>(); // by name, as text

  /** Looks at a class of `base`, which is Entity. */
  constructor(cls: EntityClass, base: EntityClass) {
    this.#cls = cls;
    for (let owner = cls; owner !== base; owner = Object.getPrototypeOf(owner) as EntityClass) {
      for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(owner))) {
        if (name in base) continue;
        const size = sizeOf(value);
        if (size === undefined || Reflect.get(cls, name) !== value) continue;
        if (size > 0) this.#constants.set(name, inspect(value, WHOLE));
        else if (!Object.isFrozen(value) || value instanceof Map || value instanceof Set)
          this.mistakes.push(new Mistake(this.#blame(name, "is"), cls));
      }
    }
  }

  #blame(name: string, how: string): string {
    return (
      `${this.#cls.name}.${name} ${how} shared by all entities of a worker and is never saved. ` +
      "To save it for each entity, remove `static`; to share it, make it a variable of the module"
    );
  }

  /** Says which constant has changed since the last look, if one has. */
  changed(): string | undefined {
    for (const [name, before] of this.#constants) {
      const now = inspect(Reflect.get(this.#cls, name), WHOLE);
      this.#constants.set(name, now);
      if (now !== before) return this.#blame(name, "has changed, but is");
    }
    return undefined;
  }
}

/** Returns how many members a container has. `undefined`: the value is something else. */
function sizeOf(value: unknown): number | undefined {
  if (Array.isArray(value)) return value.length;
  if (value instanceof Map || value instanceof Set) return value.size;
  // Dates and typed arrays cannot grow, so they never count as empty.
  if (value instanceof Date || (ArrayBuffer.isView(value) && value.byteLength <= BYTES_MAX)) return 1;
  if (typeof value !== "object" || value === null || "~standard" in value) return undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null ? Object.keys(value).length : undefined;
}
