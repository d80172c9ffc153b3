/** An invocation's writes to its entity's collections: checked, added as effects, and undone if their call fails. */
import { outOfRange, resourceExhausted } from "../../errors.ts";
import type { LogBounds } from "../protocol/messages.ts";
import type { CollectionField, Key } from "./field.ts";
import { HeldEntries } from "./held.ts";
import { type Change, Overlay } from "./overlay.ts";

const CALL_BYTES_MAX = 8 << 20;
const CHANGE_BYTES = 64; // counted for each change, besides its key and value
const SEQ_BYTES = 8;

export class Writes {
  /** Whether each value is read back and compared. */
  verifies = false;
  /** The values that the current call has read or written. */
  readonly held = new HeldEntries();
  readonly #addEffect: ((effect: string) => void) | undefined;
  readonly #overlays = new Map<CollectionField, Overlay>();
  #stored: LogBounds | undefined;
  // The rest describes the current call.
  readonly #undo: (() => void)[] = [];
  readonly #costs = new Map<Change | undefined, number>();
  #bytes = 0;

  /** Without `stored`, the collections start empty. Without `addEffect`, the writes belong to no call. */
  constructor(stored?: LogBounds, addEffect?: (effect: string) => void) {
    this.#stored = stored;
    this.#addEffect = addEffect;
  }

  overlay(field: CollectionField): Overlay {
    let overlay = this.#overlays.get(field);
    if (overlay === undefined) {
      const stored = this.#stored;
      overlay = new Overlay(field.isLog, stored !== undefined, stored?.get(field.stored));
      this.#overlays.set(field, overlay);
    }
    return overlay;
  }

  set(field: CollectionField, given: unknown, value: unknown): void {
    const [key, overlay] = [field.key(given), this.overlay(field)];
    if (!overlay.covers(key) && key !== overlay.next)
      throw outOfRange(
        `${field.title}: expected a sequence number from ${overlay.first} to ${overlay.next}, not ${key}`,
      );
    const text = field.encode(key, value, this.verifies);
    this.#change(field, key, text);
    if (this.#addEffect !== undefined && typeof value === "object" && value !== null)
      this.held.written(field, key, value, text);
  }

  push(field: CollectionField, value: unknown): number {
    const seq = this.overlay(field).next;
    this.set(field, seq, value);
    return seq;
  }

  delete(field: CollectionField, given: unknown): void {
    const key = field.key(given);
    if (this.overlay(field).covers(key)) this.#change(field, key, undefined);
  }

  trim(field: CollectionField, before: unknown): void {
    const overlay = this.overlay(field);
    const { first, next } = overlay;
    overlay.first = Math.max(first, Math.min(Number(field.key(before)), next));
    this.held.trim(field, overlay.first);
    if (overlay.first > first)
      this.#record(`["trim",${field.storedJson},${overlay.first}]`, () => (overlay.first = first));
  }

  clear(field: CollectionField): void {
    const old = this.overlay(field);
    this.held.clear(field);
    this.#overlays.set(field, new Overlay(field.isLog, false, { first: old.next, next: old.next }));
    this.#record(`["clear",${field.storedJson}]`, () => this.#overlays.set(field, old));
  }

  #change(field: CollectionField, key: Key, text: string | undefined): void {
    const overlay = this.overlay(field);
    const change = { key, text };
    if (this.#addEffect !== undefined) this.#count(field, change, overlay.find(key));
    const target = `${field.storedJson},${JSON.stringify(key)}`;
    this.#record(text === undefined ? `["remove",${target}]` : `["put",${target},${text}]`, overlay.apply(change));
    this.held.replace(field, key);
  }

  /** Counts a change toward the call's limit, or throws. */
  #count(field: CollectionField, change: Change, replaced: Change | undefined): void {
    const { key, text = "" } = change;
    const cost =
      CHANGE_BYTES + (typeof key === "string" ? Buffer.byteLength(key) : SEQ_BYTES) + Buffer.byteLength(text);
    const added = cost - (this.#costs.get(replaced) ?? 0);
    if (this.#bytes + added > CALL_BYTES_MAX) {
      throw resourceExhausted(
        `${field.title}: a call or upgrade can write 8 MiB of entries, counting ${CHANGE_BYTES} more bytes for each; ` +
          "write fewer at once",
      );
    }
    this.#costs.set(change, cost);
    this.#bytes += added;
    this.#undo.push(() => (this.#bytes -= added));
  }

  #record(effect: string, undo: () => void): void {
    if (this.#addEffect === undefined) return;
    this.#addEffect(effect);
    this.#undo.push(undo);
  }

  /** The current position in the call's writes, for `rollBack`. */
  get savepoint(): number {
    return this.#undo.length;
  }

  /** Undoes the current call's writes since a savepoint. The caller discards their effects. */
  rollBack(savepoint = 0): void {
    while (this.#undo.length > savepoint) this.#undo.pop()!();
    this.held.forget();
  }

  /** Keeps the writes so far, and starts counting for a new call. */
  beginCall(): void {
    this.#undo.length = this.#bytes = 0;
    this.#costs.clear();
    this.held.forget();
  }

  /** Empties all collections and restarts the logs, because the entity was deleted. */
  reset(): void {
    this.#overlays.clear();
    this.#stored = undefined;
  }
}
