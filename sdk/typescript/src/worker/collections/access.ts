/** Connects an entity's collections to its turn: which call may use them, and the reads that wait for the node. */
import type { Refused } from "../../errors.ts";
import type { Entity } from "../entity.ts";
import { UsedTooLate } from "../faults.ts";
import { extendChain } from "../policy/run.ts";
import type { Invocation, LogBounds, Page, Row } from "../protocol/messages.ts";
import type { Surroundings } from "../surroundings.ts";
import type { Turn } from "../turn.ts";
import type { CollectionField } from "./field.ts";
import type { Host, Use } from "./handle.ts";
import { Prefetch } from "./prefetch.ts";
import { Writes } from "./writes.ts";

const NO_LOGS: LogBounds = new Map();

/** The result of a read. It is a subclass because `await` does not call the `then` of a plain promise. */
class Read<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  isAwaited = false;
  onDelivery: ((hasFailed: boolean) => void) | undefined;

  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((why: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true;
    super.then(
      () => this.onDelivery?.(false),
      () => this.onDelivery?.(true),
    );
    return extendChain(this, [onValue, onError], () => super.then(onValue, onError));
  }

  override finally(onEnd?: (() => void) | null): Promise<T> {
    return extendChain(this, [], () => super.finally(onEnd));
  }
}

export class Access implements Host {
  readonly writes: Writes;
  readonly prefetch: Prefetch;
  /** The node's error for a read of the current call, even if the handler has caught it. */
  nodeError: Refused | undefined;
  readonly #turn: Turn;
  readonly #waiting = new Map<(why: Error) => void, CollectionField>(); // the unanswered reads, by their `reject`
  readonly #open = new Map<Read<unknown>, CollectionField>(); // the reads whose results the call has not received
  #hasFailedRead = false;

  constructor(turn: Turn, around: Surroundings, { calls, logs = NO_LOGS }: Invocation) {
    this.#turn = turn;
    this.prefetch = new Prefetch(turn, around, calls);
    this.writes = new Writes(logs, (effect) => turn.add(effect));
    this.writes.verifies = turn.kind.fields.verifies;
  }

  get request(): unknown {
    return this.#turn.request;
  }

  /** The number of reads whose results the call has not received. */
  get openReads(): number {
    return this.#open.size;
  }

  /** Whether `rejectReads` has anything to do. */
  get needsReset(): boolean {
    return this.#open.size > 0 || this.#hasFailedRead;
  }

  beginCall(): void {
    this.writes.beginCall();
  }

  allow(entity: Entity, field: CollectionField, use: Use): void {
    const turn = this.#turn.of(entity);
    if (turn.isInIndex)
      throw new TypeError(`the getters of an index cannot use ${field.title}: keep the value in a field`);
    if (use === "next") return;
    if (turn.isInView || turn.method === undefined) {
      const hook = turn.isInView ? `${turn.kind.cls.name}.view` : turn.title;
      throw new TypeError(`${hook} cannot ${use} the entries of ${field.name}: use a method`);
    }
    if (use === "write" && turn.isInRoles)
      throw new TypeError(`${turn.title} cannot write the entries of ${field.name}`);
    if (use === "write" && turn.method.terms.keep === "read")
      throw new TypeError(`${turn.title} is "read" in \`calls\` and cannot write the entries of ${field.name}`);
  }

  fetch(entity: Entity, field: CollectionField, query: unknown[]): Page | Promise<Page> {
    this.#turn.of(entity);
    const page = this.prefetch.fetch(field, query);
    if (!(page instanceof Promise)) return page;
    return new Promise((resolve, reject) => {
      this.#waiting.set(reject, field);
      const fail = (error: Refused): void => {
        if (this.#waiting.has(reject)) this.nodeError = error;
        reject(error);
      };
      void page.then(resolve, fail).then(() => this.#waiting.delete(reject));
    });
  }

  /** A `read` method may change its copies, as nobody expects that to be saved. */
  hold(entity: Entity, field: CollectionField, rows: readonly Row[], values: readonly unknown[]): void {
    const turn = this.#turn.of(entity);
    if (turn.isInRoles || turn.method?.terms.keep === "read") return;
    if (!values.some((value) => typeof value === "object")) return;
    this.writes.held.read(
      field,
      rows.map(({ key }) => key),
      values,
    );
    turn.freezeLater(values);
  }

  track<T>(field: CollectionField, result: Promise<T>): Promise<T> {
    const read: Read<T> = new Read<T>((resolve, reject) => {
      result.then((value) => (this.#open.has(read) ? resolve(value) : reject(new UsedTooLate(field.title))), reject);
    });
    this.#open.set(read, field);
    read.onDelivery = (hasFailed) => {
      if (this.#open.delete(read) && hasFailed) this.#hasFailedRead = true;
    };
    return read;
  }

  /** Throws if a handler has ended without the result of a read. It would succeed without the writes that follow it. */
  checkAwaited(wasAsync: boolean): void {
    if (this.#hasFailedRead) return; // a caught failure, as of `Promise.all`, leaves the other reads behind
    for (const [{ isAwaited }, { name }] of this.#open) {
      const canAbandon = wasAsync && isAwaited && this.#turn.method?.terms.keep === "read"; // as in `Promise.race`
      if (!canAbandon) throw new TypeError(`${this.#turn.title} reads ${name}: an \`await\` is missing`);
    }
  }

  /** Rejects the reads that have outlived their call, so that the code after them does not run. */
  rejectReads(): void {
    for (const [reject, { title }] of this.#waiting) reject(new UsedTooLate(title));
    this.#waiting.clear();
    this.#open.clear();
    this.#hasFailedRead = false;
    this.nodeError = undefined;
  }
}
