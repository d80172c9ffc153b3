/** Runs invocations: all calls of one, and then there is an answer. */
import type { Kind } from "./kind.ts";
import { running } from "./logs.ts";
import type { Invocation } from "./protocol/messages.ts";
import type { Surroundings } from "./surroundings.ts";
import { Turn } from "./turn.ts";

/** Gets the answer to an invocation that had to wait. */
type Answer = (invocation: number, answer: string) => void;

export class Invocations {
  readonly kinds: ReadonlyMap<string, Kind>;
  readonly #around: Surroundings;
  readonly #waiting = new Map<number, Turn>();

  constructor(kinds: ReadonlyMap<string, Kind>, around: Surroundings) {
    this.kinds = kinds;
    this.#around = around;
  }

  /** The turns of invocations that wait for something, by their numbers. */
  get waiting(): ReadonlyMap<number, Turn> {
    return this.#waiting;
  }

  /**
   * Runs an invocation, and returns its answer. If a handler has to wait, `answer` gets it later, and `undefined` is
   * returned: only such invocations cost a promise.
   */
  run(invocation: Invocation, answer: Answer): string | undefined {
    const kind = this.kinds.get(invocation.kind);
    if (kind === undefined)
      return `[${invocation.number},[["failed",${JSON.stringify(`this worker has no kind ${invocation.kind}`)}]]]`;
    return this.#go(new Turn(kind, invocation, this.#around), invocation, 0, answer);
  }

  /** Drops an invocation whose answer counts no more. */
  cancel(number: number): void {
    this.#waiting.get(number)?.cancel();
    this.#waiting.delete(number);
  }

  #go(turn: Turn, invocation: Invocation, from: number, answer: Answer): string | undefined {
    const { calls } = invocation;
    running.turn = turn;
    for (let i = from; i < calls.length && turn.canRun(calls[i]!); i++) {
      const wait = turn.run(calls[i]!, calls[i + 1]);
      if (wait !== undefined) {
        running.turn = undefined;
        this.#waiting.set(turn.invocation, turn);
        void wait.then(() => this.#goOn(turn, invocation, i + 1, answer));
        return undefined;
      }
    }
    running.turn = undefined;
    return turn.end();
  }

  #goOn(turn: Turn, invocation: Invocation, from: number, answer: Answer): void {
    if (!this.#waiting.delete(turn.invocation)) return; // the invocation is cancelled
    const text = this.#go(turn, invocation, from, answer);
    if (text !== undefined) answer(turn.invocation, text);
  }
}
