/**
 * Protects the fields of a kind without types: each keeps the JSON type of its default. So `this.cents += "5"` is not saved.
 *
 * A default of null says nothing, and null may replace any value. A field that already had another type when the call began
 * is left alone, so that old data blocks no entity.
 */
import { BadValue } from "../../badvalue.ts";

type Members = Record<string, unknown>;

const NONE: readonly string[] = [];

interface Expected {
  name: string;
  path: string;
  type: string;
  members: Expected[];
}

export class DefaultTypes {
  readonly #title: string;
  readonly #fields: readonly Expected[];

  /** `defaults` has the fields of a new entity. */
  constructor(title: string, defaults: object) {
    this.#title = title;
    this.#fields = expectedOf(defaults as Members, "");
  }

  /** Returns the paths in an entity that differ in type from their defaults. */
  mismatches(entity: object): readonly string[] {
    let paths = NONE;
    visit(this.#fields, entity as Members, ({ path }) => (paths = [...paths, path]));
    return paths;
  }

  /** Throws if an entity has a mismatch that is not among those from before the call. */
  check(entity: object, before: readonly string[]): void {
    visit(this.#fields, entity as Members, ({ path, type }, found) => {
      if (before.includes(path)) return;
      throw new BadValue(
        `${this.#title}.${path} would change from ${NAMES[type]} to ${NAMES[found]}: check the request's types. ` +
          "A field with several types needs the default null",
      );
    });
  }
}

const NAMES: Readonly<Record<string, string>> = {
  string: "a string",
  number: "a number",
  boolean: "a boolean",
  array: "an array",
  object: "an object",
};

/** Returns "" for null, and for what cannot be saved anyway. */
function jsonTypeOf(value: unknown): string {
  if (typeof value === "number" || typeof value === "bigint") return "number";
  if (typeof value === "string") return "string";
  if (typeof value === "boolean") return "boolean";
  if (typeof value !== "object" || value === null) return "";
  return Array.isArray(value) ? "array" : "object";
}

function expectedOf(defaults: Members, prefix: string): Expected[] {
  return Object.entries(defaults).flatMap(([name, value]) => {
    const type = jsonTypeOf(value);
    const hasMembers = type === "object" && !(Symbol.iterator in (value as object));
    const members = hasMembers ? expectedOf(value as Members, `${prefix}${name}.`) : [];
    return type === "" ? [] : [{ name, path: prefix + name, type, members }];
  });
}

function visit(all: readonly Expected[], value: Members, differs: (expected: Expected, found: string) => void): void {
  for (const expected of all) {
    const member = value[expected.name];
    const type = jsonTypeOf(member);
    if (type !== expected.type) {
      if (type !== "") differs(expected, type);
    } else if (expected.members.length > 0) {
      visit(expected.members, member as Members, differs);
    }
  }
}
