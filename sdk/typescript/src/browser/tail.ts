/**
 * A copy of the newest entries of a log, without gaps. follow.ts decides when to read.
 *
 * Only an event that continues the copy is applied. Any other could be an edit, a late duplicate, or the start of a new
 * history that reuses the numbers. It marks the copy as stale from its number on, and that part is read again.
 */
import { difference } from "../difference.ts";

/** An entry of a followed log. */
export interface FollowedEntry<Value> {
  readonly seq: number;
  readonly value: Value;
}

/** Returns the last entries before a number, or else of the whole log, in ascending order. */
export type ReadBefore<Value> = (before: number | undefined) => Promise<FollowedEntry<Value>[]>;

/** Returns a sequence number, or undefined for any other value. Kinds in C send 64-bit numbers as strings. */
export function seqOf(given: unknown): number | undefined {
  const seq = typeof given === "string" && /^\d+$/.test(given) ? Number(given) : given;
  return Number.isSafeInteger(seq) ? (seq as number) : undefined;
}

/** The caller must not apply events or start another read while a read is in flight. */
export class Tail<Value> {
  entries: readonly FollowedEntry<Value>[] = [];
  hasOlder = false;
  isLoaded = false;
  #limit: number;
  #staleFrom: number | undefined = 0;
  #lastHeard: number | undefined;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get isStale(): boolean {
    return this.#staleFrom !== undefined;
  }

  get #first(): number {
    return this.entries[0]?.seq ?? 1;
  }

  get #next(): number {
    return (this.entries.at(-1)?.seq ?? 0) + 1;
  }

  /** Applies an event with a sequence number. `value` is undefined if the event has none. */
  apply(seq: number, value: Value | undefined): void {
    const isConsecutive = seq > 1 && seq - 1 === this.#lastHeard;
    this.#lastHeard = seq;
    if (!this.isLoaded) return;
    if (value !== undefined && seq === this.#next && !this.isStale) {
      this.#keep([...this.entries, { seq, value }]);
    } else if (!isConsecutive || !this.#has(seq, value)) {
      // After a change before the copy, the last page is enough to show whether the log has become shorter.
      const isOutside = this.hasOlder && seq > 1 && seq < this.#first;
      this.#staleFrom = Math.min(this.#staleFrom ?? Infinity, this.#next, isOutside ? Infinity : seq);
    }
  }

  trim(before: number): void {
    if (before < this.#first) return;
    this.entries = this.entries.filter(({ seq }) => seq >= before);
    this.hasOlder = false;
  }

  /** Reads backwards from the end of the log, and then replaces the stale part in one step. */
  async refresh(read: ReadBefore<Value>): Promise<void> {
    const staleFrom = this.#staleFrom ?? 0;
    const target = this.isLoaded ? Math.max(staleFrom, this.#first) : Infinity;
    let fresh: FollowedEntry<Value>[] = [];
    let reached: number | undefined;
    do {
      const page = await read(reached);
      fresh = [...page, ...fresh];
      reached = page[0]?.seq ?? 0;
    } while (reached > target && fresh.length < this.#limit);

    const kept = reached > target ? [] : this.entries.filter(({ seq }) => seq < reached);
    const hasSameStart = kept.length > 0 || (reached === this.#first && staleFrom >= reached);
    if (!hasSameStart) this.hasOlder = reached > 1;
    this.#keep([...kept, ...fresh]);
    this.#staleFrom = undefined;
    this.isLoaded = true;
  }

  /** Prepends one page. */
  async extend(read: ReadBefore<Value>): Promise<void> {
    if (!this.hasOlder) return;
    const page = await read(this.#first);
    this.#limit += page.length;
    this.entries = [...page, ...this.entries];
    this.hasOlder = page.length > 0 && this.#first > 1;
  }

  #has(seq: number, value: Value | undefined): boolean {
    const known = this.entries.find((entry) => entry.seq === seq);
    return known !== undefined && difference(known.value, value, "") === undefined;
  }

  #keep(entries: FollowedEntry<Value>[]): void {
    this.hasOlder ||= entries.length > this.#limit;
    this.entries = entries.slice(-this.#limit);
  }
}
