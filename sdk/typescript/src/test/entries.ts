/** Reads the collections of a world's entity through the built-in method `$entries`. */
import { write } from "../values.ts";
import type { Collections } from "../worker/collections/declared.ts";
import type { CollectionField, Key } from "../worker/collections/field.ts";
import { type Host, inMemory } from "../worker/collections/handle.ts";
import { READ_MAX } from "../worker/collections/reads.ts";

/** Calls `$entries` on the entity. */
export type Ask = (request: object) => PromiseLike<any>;

/** Returns all entries of a collection in ascending order, converted by `upgradeEntry`. */
export async function allEntries(field: CollectionField, ask: Ask): Promise<[key: Key, value: unknown][]> {
  const all: [Key, unknown][] = [];
  for (;;) {
    const { entries, truncated } = await ask({ name: field.stored, after: all.at(-1)?.[0], limit: READ_MAX });
    for (const { key, seq, value, version } of entries) all.push([seq ?? key, field.upgrade(value, version)]);
    if (entries.length < READ_MAX && !truncated) return all;
  }
}

/** Returns a copy of an entity's collections in memory. */
export async function copyEntries(collections: Collections, ask: Ask): Promise<Host> {
  const host = inMemory();
  for (const { name, first = 1, next = 1 } of (await ask({})).collections) {
    const field = collections.all.find(({ stored }) => stored === name);
    if (field === undefined) continue;
    const overlay = Object.assign(host.writes.overlay(field), { first, next });
    for (const [key, value] of await allEntries(field, ask)) overlay.apply({ key, text: write(value, field.title) });
  }
  return host;
}
