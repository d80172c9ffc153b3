/** The collections that a class declares, and how they are kept apart from its state. */
import { Refused } from "../../errors.ts";
import { read, write } from "../../values.ts";
import type { State } from "../fields.ts";
import { typeOf } from "../judging.ts";
import type { Renames } from "../renames.ts";
import type { CollectionField } from "./field.ts";
import { type Host, inMemory, TableHandle } from "./handle.ts";
import { currentValues, upgradeAll, VersionedItems } from "./moved.ts";
import type { Writes } from "./writes.ts";

const COLLECTIONS_MAX = 16;
const NAME_BYTES_MAX = 63;

const HANDLES = Symbol("handles");

/**
 * All entities of a class share these functions. V8 keeps accessors until a full garbage collection, so a closure for each
 * entity would keep its whole invocation in memory that long.
 */
function accessorOf(field: CollectionField, index: number): PropertyDescriptor {
  return {
    enumerable: false,
    configurable: false,
    get(this: { [HANDLES]: TableHandle[] }) {
      return this[HANDLES][index];
    },
    set() {
      throw new TypeError(`${field.title} is a ${field.type} and cannot be assigned: use its methods, such as clear()`);
    },
  };
}

export class Collections {
  readonly all: readonly CollectionField[];
  readonly #renames: Renames;
  readonly #accessors: readonly PropertyDescriptor[];

  private constructor(all: readonly CollectionField[], renames: Renames) {
    this.all = all;
    this.#renames = renames;
    this.#accessors = all.map(accessorOf);
  }

  /** Returns the collections of a new entity, if it has any, and hides them from its state. Throws a TypeError. */
  static of(made: object, renames: Renames): Collections | undefined {
    const all = Object.entries(made).flatMap(([name, value]) =>
      value instanceof TableHandle ? [value.describe(made, name, renames.stored.get(name))] : [],
    );
    if (all.length === 0) return undefined;
    if (all.length > COLLECTIONS_MAX)
      throw new TypeError(
        `${made.constructor.name} has ${all.length} tables and logs; the limit is ${COLLECTIONS_MAX}`,
      );
    for (const { stored, title, type } of all) {
      if (stored === "" || Buffer.byteLength(stored) > NAME_BYTES_MAX)
        throw new TypeError(`${title}: the name of a ${type} must have 1 to ${NAME_BYTES_MAX} bytes`);
    }
    const collections = new Collections(all, renames);
    collections.bind(made, inMemory());
    return collections;
  }

  /** Connects a new entity's handles to their entries. The fields stop being enumerable, so they are not state. */
  bind(entity: object, host: Host): void {
    const handles = this.all.map((field, i) => {
      const handle: unknown = Reflect.get(entity, field.name);
      if (!(handle instanceof TableHandle))
        throw new TypeError(`${field.title} must be a ${field.type} in every entity`);
      handle.bind({ entity, field, host });
      Object.defineProperty(entity, field.name, this.#accessors[i]!);
      return handle;
    });
    Object.defineProperty(entity, HANDLES, { value: handles });
  }

  /** Returns a state without its members that have a collection's name. Passes those with data to `take`. */
  #split<S extends State | null>(state: S, take: (field: CollectionField, data: unknown) => void): S {
    if (typeof state !== "object" || state === null) return state;
    let rest: State = state;
    for (const field of this.all) {
      let isTaken = false;
      for (const name of [field.stored, field.name]) {
        if (!Object.hasOwn(rest, name) || this.#renames.fieldOf(name, rest) !== field.name) continue;
        const { [name]: data, ...others } = rest;
        rest = others;
        if (!hasData(itemsOf(data))) continue;
        if (isTaken)
          throw new TypeError(
            `${field.title} also has data under its old name ${field.stored}: \`upgrade\` must return only one`,
          );
        take(field, data);
        isTaken = true;
      }
    }
    return rest as S;
  }

  /** Returns a state that can be loaded. Throws if it has data that a collection would hide. */
  loadable<S extends State | null>(state: S): S {
    return this.#split(state, ({ title, type }) => {
      throw new TypeError(
        `${title} is a ${type}, but the state has data under that name: increase \`version\` to move it into the ${type}`,
      );
    });
  }

  /** As `loadable`, for a state from an import or from SQL rows. */
  importable(state: State): State {
    return this.#split(state, ({ title, type }) => {
      throw new Refused(
        "INVALID_ARGUMENT",
        `${title} is a ${type}, so it cannot be part of the state; import each entry as its own line`,
      );
    });
  }

  /** Runs `upgrade` on a state of `version`, writes the entries in its result, and returns the remaining state. */
  migrate(old: State | null, version: number, upgrade: () => State | null, writes: Writes): State | null {
    // `upgrade` may change its argument.
    const before = this.all.some((field) => field.hasUpgrade) ? read(write(old, "the state")) : null;
    const state = upgrade();
    const others = this.all.filter(({ name, stored }) => !(name in Object(state) || stored in Object(state)));
    return this.#split(state, (field, given) => {
      const data = itemsOf(given);
      const pairs = field.isLog ? undefined : pairsOf(data);
      const values: unknown = field.isLog ? data : pairs?.map(([, value]) => value);
      if (!Array.isArray(values)) {
        const wanted = field.isLog ? "an array" : "a plain object or a Map";
        throw new TypeError(
          `${field.title} is a ${field.type}: \`upgrade\` must return ${wanted} for it, not ${typeOf(data)}`,
        );
      }
      const current =
        given instanceof VersionedItems
          ? upgradeAll(field, values, given.version)
          : currentValues(field, data, values, { before, after: state!, version, others, all: this.all });
      for (const [i, value] of current.entries()) {
        if (pairs === undefined) writes.push(field, value);
        else writes.set(field, pairs[i]![0], value);
      }
    });
  }
}

function itemsOf(given: unknown): unknown {
  return given instanceof VersionedItems ? given.items : given;
}

/** Returns the entries of a Map or a plain object. Members that are `undefined` are left out, as in a state. */
function pairsOf(data: unknown): [unknown, unknown][] | undefined {
  if (data instanceof Map) return [...data];
  if (Object.prototype.toString.call(data) !== "[object Object]" || data instanceof TableHandle) return undefined;
  return Object.entries(data as object).filter(([, value]) => value !== undefined);
}

function hasData(data: unknown): boolean {
  if (data === null || data === undefined) return false;
  return (data instanceof Set ? data.size : (Array.isArray(data) ? data : pairsOf(data))?.length) !== 0;
}
