/** The fields of a class of entities: how a state gets into an entity, and out of it. */
import { checkReadBack } from "../difference.ts";
import { isPlain, put, read, writeStored } from "../values.ts";
import { Collections } from "./collections/declared.ts";
import { Entity } from "./entity.ts";
import { WATCHERS } from "./presence.ts";
import { removedOf, Renames } from "./renames.ts";

export type State = Record<string, unknown>;

const SHARED_BY_BOTH = ["startTask", "cancelTask", "onWatch", "onUnwatch", "also"] as const;

/** The names of Entity that a class may use for a field, or for a callable method (docs/reference/runtimes.md). */
export const SHARED_NAMES = {
  field: ["caller", ...SHARED_BY_BOTH],
  method: ["onTaken", "onReread", ...SHARED_BY_BOTH],
} as const;

/** The fields of a class, which are an entity's state. */
export class Fields {
  /** The state of a new entity. Renamed fields have their stored names. */
  readonly initial: Readonly<State>;
  readonly renames: Renames;
  /** The paths of the stored members that the class no longer needs. */
  readonly removed: readonly string[];
  /** The fields that are tables and logs, if any. They are not part of the state. */
  readonly collections: Collections | undefined;
  /** Whether a field may hold an object: its first value is no string, number or boolean. */
  readonly holdObjects: boolean;
  /** Whether each state that is written is read back and compared. */
  verifies = false;
  readonly #title: string;
  readonly #byField: Readonly<State>; // the initial values, under the names in the class
  readonly #hasRenames: boolean;
  readonly #defined: readonly string[]; // the fields that do not begin as undefined
  readonly #objects: readonly string[];
  readonly #bare: readonly string[][]; // the paths of first values that have no prototype

  /** Looks at a new entity of a class. Throws a TypeError if its fields cannot be kept. */
  constructor(title: string, made: Entity) {
    this.renames = new Renames(made.constructor, Object.keys(made));
    this.removed = removedOf(made.constructor);
    this.collections = Collections.of(made, this.renames);
    const initial = (this.#byField = Object.assign(Object.create(null) as State, made));
    const names = Object.keys(initial);
    this.#hasRenames = this.renames.stored.size > 0;
    this.initial = Object.assign(Object.create(null) as State, this.renames.toStored(made));
    this.#title = title;
    this.#defined = names.filter((name) => initial[name] !== undefined);
    this.#objects = names.filter((name) => initial[name] === undefined || typeof initial[name] === "object");
    this.holdObjects = this.#objects.length > 0;
    this.write(made, undefined);
    this.#bare = names.flatMap((name) => barePaths(initial[name], [name]));
  }

  /** Returns whether the class has a field of that name. */
  has(name: string): boolean {
    return name in this.#byField;
  }

  /**
   * Gives a new entity a state. Returns the members that would hide a method of the class: those of an older or newer
   * version, which are kept apart. So is the hidden list of watchers.
   */
  load(entity: Entity, state: State | null): State | undefined {
    const fields = entity as unknown as State;
    let others: State | undefined;
    if (this.collections !== undefined) state = this.collections.loadable(state);
    for (const name in state) {
      const field = this.#hasRenames ? this.renames.fieldOf(name, state) : name in this.initial ? name : undefined;
      if (field !== undefined || canBeField(entity, name)) fields[field ?? name] = state[name];
      else put((others ??= {}), name, state[name]);
    }
    if (this.holdObjects) this.#finish(fields, state);
    return others;
  }

  /**
   * Copies the first values that the state has not replaced, since they may be constants of the module. Removes the
   * prototypes that the class does not have, which an imported or older state does not say.
   */
  #finish(fields: State, state: State | null): void {
    for (const name of this.#objects) {
      const value = fields[name];
      if (typeof value === "object" && value !== null && value !== state?.[this.#stored(name)])
        fields[name] = read(writeStored(value, `${this.#title}.${name}`));
    }
    for (const path of this.#bare) {
      const value = path.reduce<unknown>(
        (of, key) => (isObject(of) && Object.hasOwn(of, key) ? of[key] : null),
        fields,
      );
      if (isObject(value) && Object.getPrototypeOf(value) === Object.prototype) Object.setPrototypeOf(value, null);
    }
  }

  #stored(field: string): string {
    return this.#hasRenames ? (this.renames.stored.get(field) ?? field) : field;
  }

  /** Returns whether a field has another object than the state that was loaded. That may be a constant of the module. */
  hasNewObject(entity: Entity, loaded: State | null): boolean {
    for (const name of this.#objects) {
      const value = (entity as unknown as State)[name];
      if (typeof value === "object" && value !== null && value !== loaded?.[this.#stored(name)]) return true;
    }
    return false;
  }

  /** Returns the JSON of an entity's state. Throws a TypeError that names what cannot be kept. */
  write(entity: Entity, others: State | undefined): string {
    let plain = others === undefined && !this.verifies;
    const defined = this.#defined;
    let found = 0; // of those, which an entity has in the same order
    for (const name in entity) {
      const value = (entity as unknown as State)[name];
      if (value === undefined) continue;
      if (found < defined.length && name === defined[found]) found++;
      if (plain && (this.#stored(name).charCodeAt(0) === 36 /* $ */ || !isPlain(value))) plain = false;
    }
    if (plain && found === defined.length) {
      const text = JSON.stringify(this.#hasRenames ? this.renames.toStored(entity) : entity);
      if (!text.includes("\\ud")) return text;
    }
    return this.#writeCarefully(entity, others);
  }

  #writeCarefully(entity: Entity, others: State | undefined): string {
    const state: State = { ...(this.#hasRenames ? this.renames.toStored(entity) : entity), ...others };
    const missing = this.#defined.find(
      (name) => !Object.hasOwn(entity, name) || Reflect.get(entity, name) === undefined,
    );
    if (missing !== undefined)
      throw new TypeError(`${this.#title}.${missing} is undefined and would revert to its default: use null`);
    const text = writeStored(state, this.#title);
    if (this.verifies) checkReadBack(state, text, this.#title, "state");
    return text;
  }
}

/** Returns whether a stored member that the class does not declare may be assigned to the entity. */
function canBeField(entity: Entity, name: string): boolean {
  if (!(name in entity)) return name !== WATCHERS;
  return SHARED_BY_BOTH.some((shared) => shared === name && entity[shared] === Entity.prototype[shared]);
}

function isObject(value: unknown): value is State {
  return typeof value === "object" && value !== null;
}

/** Returns the paths of the objects without a prototype, as far as they are members of objects. */
function barePaths(value: unknown, path: string[]): string[][] {
  if (!isObject(value) || Symbol.iterator in value) return [];
  const inside = Object.entries(value).flatMap(([key, member]) => barePaths(member, [...path, key]));
  return Object.getPrototypeOf(value) === null ? [path, ...inside] : inside;
}
