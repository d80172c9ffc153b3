/**
 * Merges the node's entries with the invocation's own changes. The node's entries stay the same during an invocation, and
 * a read looks at the overlay only before it first waits. So it shows the collection as it was when the read was called.
 */
import { invalidArgument, resourceExhausted } from "../../errors.ts";
import { read, write } from "../../values.ts";
import type { Page, Row } from "../protocol/messages.ts";
import { type CollectionField, compareKeys, type Key, shown } from "./field.ts";
import type { Change, Overlay } from "./overlay.ts";

export const READ_MAX = 1000;
const READ_BYTES_MAX = 4 << 20;

/** The collection that is read. */
export interface Source {
  readonly field: CollectionField;
  readonly overlay: Overlay;
  /** The request of the method that reads. */
  readonly request: unknown;
  /** Asks the node, with the arguments that follow the name in a `read` request. */
  readonly fetch: (...query: unknown[]) => Page | Promise<Page>;
  /** Returns the values of rows as the method gets them. */
  readonly deliver: (rows: readonly Row[]) => unknown[];
}

function rowOf({ key, text }: Change): Row | undefined {
  return text === undefined ? undefined : { key, value: read(text), version: Infinity };
}

/** Returns the entry with this key, if it exists. */
export async function readKey({ field, overlay, fetch }: Source, key: unknown): Promise<Row | undefined> {
  const own = overlay.find(field.key(key));
  return own === undefined ? (await fetch(key)).rows[0] : rowOf(own);
}

/** Returns the first `n` entries of a range, or with `reverse` the last, in ascending order. */
export async function readRange(
  { field, overlay, fetch, request, deliver }: Source,
  n: number,
  range: unknown,
  reverse: boolean,
): Promise<object[]> {
  if (typeof n === "number" && n > READ_MAX)
    throw resourceExhausted(`${field.title}: a read is limited to 1,000 entries, not ${n}; read several ranges`);
  if (!Number.isInteger(n) || n < 0)
    throw invalidArgument(`${field.title}: the number of entries must be an integer from 0 to 1,000, not ${shown(n)}`);
  const bounds = field.bounds(range, range === request);
  const own = overlay.changes(bounds, n, reverse);
  const deleted = own.filter(({ text }) => text === undefined).length;
  const merge = new Merge(own, n, reverse);
  const rest = overlay.stored(bounds);
  const start = reverse ? "before" : "after";
  if (rest !== undefined && rest[start] !== null) merge.addOwn(rest[start]);
  let wasTruncated = false;
  while (rest !== undefined && merge.missing > 0) {
    const limit = Math.min(merge.missing + deleted, READ_MAX);
    const { rows, truncated } = await fetch(rest.after, rest.before, limit, reverse);
    for (const row of rows) merge.addStored(row);
    wasTruncated ||= truncated;
    // Own changes may have replaced the large values, so that the result fits after all.
    if (wasTruncated && (own.length === 0 || merge.bytes() > READ_BYTES_MAX))
      throw resourceExhausted(`${field.title}: a read is limited to 4 MiB of values; read fewer than ${n} entries`);
    if (rows.length < limit && !truncated) break;
    rest[start] = rows.at(-1)!.key;
  }
  merge.addOwn();
  if (reverse) merge.rows.reverse();
  return deliver(merge.rows).map((value, i) => field.entry(merge.rows[i]!.key, value));
}

/** Collects up to `n` entries in reading order. */
class Merge {
  readonly rows: Row[] = [];
  missing: number;
  readonly #own: readonly Change[];
  readonly #direction: number;
  #used = 0; // the number of own changes that are merged

  constructor(own: readonly Change[], n: number, reverse: boolean) {
    this.#own = own;
    this.missing = n;
    this.#direction = reverse ? -1 : 1;
  }

  /** Adds the own changes up to and including a key, or all of them. */
  addOwn(last?: Key): void {
    for (; this.#used < this.#own.length; this.#used++) {
      const change = this.#own[this.#used]!;
      if (last !== undefined && this.#direction * compareKeys(change.key, last) > 0) return;
      this.#add(rowOf(change));
    }
  }

  addStored(row: Row): void {
    this.addOwn(row.key);
    if (this.#used === 0 || this.#own[this.#used - 1]!.key !== row.key) this.#add(row);
  }

  #add(row: Row | undefined): void {
    if (row === undefined || this.missing === 0) return;
    this.rows.push(row);
    this.missing--;
  }

  bytes(): number {
    return this.rows.reduce((sum, { value }) => sum + Buffer.byteLength(write(value, "an entry")), 0);
  }
}
