/** Fails a `read` method that changes its entity. The objects in the fields are frozen; this finds what freezing cannot stop. */
import { write } from "../values.ts";
import type { Entity } from "./entity.ts";
import type { State } from "./fields.ts";

/** Returns the end of the error message for a `read` method that changes the state. */
export function readCure(title: string): string {
  return `${title} is "read" in \`calls\`, so a change would be lost: make it "durable", or change a copy`;
}

/** The fields of an entity before a `read` method runs. */
export class FieldsBefore {
  readonly #members: unknown[] = []; // names and values in turn
  readonly #bytes: readonly Uint8Array[];
  readonly #copies: readonly Uint8Array[];

  /** `bytes` are those in the fields, at any depth. */
  constructor(entity: Entity, bytes: readonly Uint8Array[]) {
    for (const name in entity) this.#members.push(name, (entity as unknown as State)[name]);
    this.#bytes = bytes;
    this.#copies = bytes.length === 0 ? bytes : bytes.map((each) => each.slice());
  }

  /** Throws a TypeError if the method has assigned, added or deleted a field, or changed bytes. */
  check(entity: Entity, title: string): void {
    const changed = this.#changedField(entity as unknown as State) ?? this.#changedBytes();
    if (changed !== undefined) throw new TypeError(`${changed} has changed. ${readCure(title)}`);
  }

  #changedField(fields: State): string | undefined {
    const members = this.#members;
    let i = 0;
    for (const name in fields) {
      if (name === members[i]) {
        if (!isSame(members[i + 1], fields[name])) return name;
        i += 2;
      } else if (fields[name] !== undefined) {
        return (members[i] as string | undefined) ?? name;
      }
    }
    return members[i] as string | undefined;
  }

  #changedBytes(): string | undefined {
    for (let i = 0; i < this.#bytes.length; i++)
      if (Buffer.compare(this.#bytes[i]!, this.#copies[i]!) !== 0) return "a Uint8Array";
    return undefined;
  }
}

function isSame(before: unknown, after: unknown): boolean {
  if (Object.is(before, after)) return true;
  return (
    typeof before === "object" && typeof after === "object" && write(before, "a field") === write(after, "a field")
  );
}
