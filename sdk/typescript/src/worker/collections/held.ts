/**
 * Fails a call that changes an entry in place. A method holds copies of entries, and only `set` saves one. So the JSON of each
 * object that a writing method has read or written is compared when the method ends.
 */
import { read, write } from "../../values.ts";
import { collect } from "../frozen.ts";
import type { CollectionField, Key } from "./field.ts";

/** The entries of one read or write. */
interface Held {
  readonly field: CollectionField;
  readonly keys: readonly Key[];
  readonly values: readonly unknown[];
  /** The JSON of `values`. One text costs half as much as one for each. */
  readonly text: string | undefined;
  /** The number of the call's changes until then. */
  readonly time: number;
}

/** A collection's changes in the current call, each with its time. */
interface Changes {
  readonly keys: Map<Key, number>;
  cleared: number;
  /** A log's entries below this number are trimmed. */
  first: number;
}

export class HeldEntries {
  readonly #held = new Map<object, Held>(); // by the written object, or by the list of a read
  readonly #changes = new Map<CollectionField, Changes>();
  #time = 0;

  /** Notes entries that the method has read. */
  read(field: CollectionField, keys: readonly Key[], values: readonly unknown[]): void {
    this.#held.set(values, { field, keys, values, text: textOf(values), time: this.#time });
  }

  /** Notes a value that the method has written. Only an object's last write counts, as a loop may reuse it. */
  written(field: CollectionField, key: Key, value: object, text: string): void {
    this.#held.set(value, { field, keys: [key], values: [value], text: `[${text}]`, time: this.#time });
  }

  /** Notes that an entry was set or deleted, which replaces the values that the method had of it. */
  replace(field: CollectionField, key: Key): void {
    if (this.#held.size > 0) this.#changesOf(field).keys.set(key, ++this.#time);
  }

  clear(field: CollectionField): void {
    this.#changesOf(field).cleared = ++this.#time;
  }

  trim(field: CollectionField, first: number): void {
    this.#changesOf(field).first = first;
  }

  #changesOf(field: CollectionField): Changes {
    if (!this.#changes.has(field)) this.#changes.set(field, { keys: new Map(), cleared: 0, first: 0 });
    return this.#changes.get(field)!;
  }

  /** Throws a TypeError if a change would be lost. Forgets all values. */
  check(title: string, entity: object): void {
    try {
      for (const [value, held] of this.#held) {
        const lost = this.#lostKey(held);
        if (lost === undefined || (value !== held.values && isInFields(value, entity))) continue;
        const [{ name }, key] = [held.field, JSON.stringify(lost)];
        throw new TypeError(
          `${title} changed the entry ${key} of ${name} in place, which does not save it: ` +
            `call \`this.${name}.set(${key}, value)\` after the change. To keep that entry as it is, change a copy`,
        );
      }
    } finally {
      this.forget();
    }
  }

  #lostKey({ field, keys, values, text, time }: Held): Key | undefined {
    if (text === undefined || (keys.length === 1 && this.#isReplaced(field, keys[0]!, time))) return undefined;
    if (textOf(values) === text) return undefined;
    const before = read(text) as unknown[];
    return keys.find((key, i) => !this.#isReplaced(field, key, time) && textOf([values[i]]) !== textOf([before[i]]));
  }

  #isReplaced(field: CollectionField, key: Key, time: number): boolean {
    const changes = this.#changes.get(field);
    if (changes === undefined) return false;
    return Math.max(changes.keys.get(key) ?? 0, changes.cleared) > time || (field.isLog && Number(key) < changes.first);
  }

  forget(): void {
    if (this.#held.size > 0) this.#held.clear();
    if (this.#changes.size > 0) this.#changes.clear();
  }
}

/** Returns whether a written value is also in a field, which saves its change. A method may archive a list and then empty it. */
function isInFields(value: object, entity: object): boolean {
  const saved = new Set<object>();
  collect({ ...entity }, [], saved);
  return collect(value, [], new Set()).some((part) => saved.has(part));
}

/** Returns `undefined` for values that cannot be written, as after a change, or if another language has stored them. */
function textOf(values: readonly unknown[]): string | undefined {
  try {
    return write(values, "an entry");
  } catch {
    return undefined;
  }
}
