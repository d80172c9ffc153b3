/**
 * Declared renames: a field has a new name in the class and keeps its old name in the state. The stored state does not
 * change, so code that knows only the old name can still read and write it.
 */
import { put } from "../values.ts";

const FORM = '`renamed` expects { newName: "oldName" }';

/** The renames of a class, including those of its base classes. */
export class Renames {
  /** The stored name of each renamed field. */
  readonly stored = new Map<string, string>();
  /** The field for each stored name. */
  readonly fields = new Map<string, string>();

  /** Throws a TypeError if the declaration is malformed or contradictory, or names no field. */
  constructor(cls: Function, fields: readonly string[]) {
    const declared = new Map(entriesOf(cls, cls.name));
    const unused = new Set(declared.keys());
    for (const field of fields) {
      const chain = [field];
      let name = declared.get(field) ?? field;
      for (; declared.has(name) && !fields.includes(name); name = declared.get(name)!) {
        if (chain.includes(name)) throw new TypeError(`${cls.name}.${field} has a cycle in \`renamed\``);
        chain.push(name);
      }
      for (const used of chain) unused.delete(used);
      const other = this.fields.get(name);
      if (other !== undefined)
        throw new TypeError(`${cls.name}.${field} and ${other} would both be stored as "${name}"`);
      this.fields.set(name, field);
      if (name !== field) this.stored.set(field, name);
    }
    for (const name of unused) throw new TypeError(`${cls.name} has no field ${name}: ${FORM}`);
  }

  /** Returns the fields of an entity under their stored names. */
  toStored(entity: object): Record<string, unknown> {
    const state = {};
    for (const [name, value] of Object.entries(entity)) {
      const stored = this.stored.get(name) ?? name;
      const field = this.fields.get(stored) ?? name;
      if (field !== name) throw new TypeError(`${entity.constructor.name}.${name} was renamed: use ${field}`);
      put(state, stored, value);
    }
    return state;
  }

  /**
   * Returns the field that a member of a state is loaded into. A member with a field's new name, which code without the
   * declaration has saved, counts only if the old name is missing.
   */
  fieldOf(name: string, state: object): string | undefined {
    const stored = this.stored.get(name);
    return this.fields.get(name) ?? (stored === undefined || Object.hasOwn(state, stored) ? undefined : name);
  }
}

/** Returns the declared entries, those of base classes first. Throws a TypeError if `renamed` has another form. */
function entriesOf(cls: object | null, title: string): [string, string][] {
  if (cls === null) return [];
  const inherited = entriesOf(Object.getPrototypeOf(cls) as object | null, title);
  const given: unknown = Object.hasOwn(cls, "renamed") ? Reflect.get(cls, "renamed") : undefined;
  if (given === undefined) return inherited;
  const own = typeof given === "object" && given !== null && !(Symbol.iterator in given) && Object.entries(given);
  if (!own || own.some(([, name]) => typeof name !== "string"))
    throw new TypeError(`${title} has an invalid static member: ${FORM}`);
  return [...inherited, ...own];
}

/**
 * Returns the paths in the static `removed` of a class and its base classes. Entity does not reserve that name, so any
 * other value is the author's own.
 */
export function removedOf(cls: object | null): string[] {
  if (cls === null) return [];
  const given: unknown = Object.getOwnPropertyDescriptor(cls, "removed")?.value;
  const own = Array.isArray(given) ? given.filter((path) => typeof path === "string") : [];
  return [...removedOf(Object.getPrototypeOf(cls) as object | null), ...own];
}
