/** Connects an entity's collections to its turn: which call may use them, and the reads that wait for the node. */
import type { Entity } from "../entity.ts";
import { UsedTooLate } from "../faults.ts";
import type { LogBounds } from "../frames.ts";
import type { Surroundings } from "../surroundings.ts";
import type { Turn } from "../turn.ts";
import type { CollectionField } from "./field.ts";
import type { Host, Use } from "./handle.ts";
import type { Page } from "./reads.ts";
import { Writes } from "./writes.ts";

export class Access implements Host {
  readonly writes: Writes;
  readonly #turn: Turn;
  readonly #around: Surroundings;
  readonly #waiting = new Map<(why: Error) => void, CollectionField>(); // the unanswered reads, by their `reject`
  #read: CollectionField | undefined; // the last collection that the current call has read
  #isInView = false;

  constructor(turn: Turn, around: Surroundings, bounds: LogBounds = {}) {
    this.#turn = turn;
    this.#around = around;
    this.writes = new Writes(bounds, (effect) => turn.add(effect));
    this.writes.verifies = turn.kind.fields.verifies;
  }

  beginCall(): void {
    this.writes.beginCall();
    this.#read = undefined;
    this.#isInView = false;
  }

  /** Notes that `view` runs, which is the last step of a call. */
  beginView(): void {
    this.#isInView = true;
  }

  allow(entity: Entity, field: CollectionField, use: Use): void {
    const turn = this.#turn.of(entity);
    turn.need("entries", field.title);
    if (use === "next") return;
    if (this.#isInView || turn.method === undefined) {
      const hook = this.#isInView ? `${turn.kind.cls.name}.view` : turn.title;
      throw new TypeError(`${hook} cannot ${use} the entries of ${field.name}: use a method`);
    }
    if (use === "read") this.#read = field;
    else if (turn.method.terms.keep === "read")
      throw new TypeError(`${turn.title} is "read" in \`calls\` and cannot write the entries of ${field.name}`);
  }

  fetch(entity: Entity, field: CollectionField, query: unknown[]): Promise<Page> {
    const turn = this.#turn.of(entity);
    return new Promise((resolve, reject) => {
      this.#waiting.set(reject, field);
      void this.#around
        .read(turn, `${field.storedJson},${JSON.stringify(query).slice(1, -1)}`)
        .then((page) => resolve(page as Page), reject)
        .then(() => this.#waiting.delete(reject));
    });
  }

  /** Throws if a handler that returned no promise has started a read. */
  checkSynchronous(): void {
    if (this.#read !== undefined)
      throw new TypeError(`${this.#turn.title} reads ${this.#read.name}: an \`await\` is missing`);
  }

  /** Rejects the reads that have outlived their call, so that the code after them does not run. */
  rejectReads(): void {
    for (const [reject, { title }] of this.#waiting) reject(new UsedTooLate(title));
    this.#waiting.clear();
  }
}
