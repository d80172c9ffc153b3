/** The changes that one invocation has made to one collection. The node sees them only when the invocation ends. */
import { type Bounds, compareKeys, type Key } from "./field.ts";

/** The latest change of a key. */
export interface Change {
  readonly key: Key;
  /** The value as JSON, or `undefined` if the entry was deleted. */
  readonly text: string | undefined;
}

export class Overlay {
  /** A log's lowest sequence number that is not trimmed. */
  first: number;
  /** The sequence number of a log's next entry. */
  next: number;
  readonly #isLog: boolean;
  readonly #hasStored: boolean; // false: none of the node's entries count
  readonly #storedNext: number;
  readonly #changes = new Map<Key, Change>();
  #sorted: Key[] | undefined; // the changed keys, once a range has been read

  constructor(isLog: boolean, hasStored: boolean, { first, next } = { first: 1, next: 1 }) {
    this.#isLog = isLog;
    this.#hasStored = hasStored;
    this.first = first;
    this.next = this.#storedNext = next;
  }

  /** Returns whether a key is in a log's bounds. Always true for a table. */
  covers(key: Key): boolean {
    return typeof key === "string" || (key >= this.first && key < this.next);
  }

  /** Returns the current entry of a key, or `undefined` if only the node knows it. */
  find(key: Key): Change | undefined {
    if (!this.covers(key)) return { key, text: undefined };
    return this.#changes.get(key) ?? (this.#hasStored ? undefined : { key, text: undefined });
  }

  /** Records a change, and returns the function that undoes it. */
  apply(change: Change): () => void {
    const { key } = change;
    const [replaced, next] = [this.#changes.get(key), this.next];
    if (replaced === undefined) this.#sorted?.splice(countBelow(this.#sorted, key), 0, key);
    this.#changes.set(key, change);
    if (key === next) this.next++;
    return () => {
      if (replaced === undefined) this.#changes.delete(key);
      else this.#changes.set(key, replaced);
      this.#sorted = undefined;
      this.next = next;
    };
  }

  /** Returns the changes within the bounds in reading order, up to the `n`th that has a value. */
  changes(bounds: Bounds, n: number, reverse: boolean): Change[] {
    const { after, before } = this.#clamp(bounds, this.next);
    const keys = (this.#sorted ??= [...this.#changes.keys()].sort(compareKeys));
    let from = after === null ? 0 : countBelow(keys, after) + Number(this.#changes.has(after));
    let to = before === null ? keys.length : countBelow(keys, before);
    const found: Change[] = [];
    while (from < to && n > 0) {
      const change = this.#changes.get(keys[reverse ? --to : from++]!)!;
      found.push(change);
      if (change.text !== undefined) n--;
    }
    return found;
  }

  /** Returns the part of the bounds in which the node can have entries, if there is one. */
  stored(bounds: Bounds): Bounds | undefined {
    const { after, before } = this.#clamp(bounds, this.#storedNext);
    const isEmpty = after !== null && before !== null && compareKeys(before, after) <= (this.#isLog ? 1 : 0);
    return this.#hasStored && !isEmpty ? { after, before } : undefined;
  }

  #clamp(bounds: Bounds, next: number): Bounds {
    if (!this.#isLog) return bounds;
    return {
      after: Math.max(Number(bounds.after ?? 0), this.first - 1),
      before: Math.min(Number(bounds.before ?? next), next),
    };
  }
}

function countBelow(sorted: readonly Key[], key: Key): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareKeys(sorted[middle]!, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
