/** A connection's unanswered calls to entities and reads of entries. */
import type { Cause } from "../../causes.ts";
import type { Answer } from "./messages.ts";

interface Question {
  /** The number of the invocation or attempt that asked. */
  asker: number;
  resolve: (reply: unknown) => void;
  reject: (why: Error) => void;
}

export class Questions {
  readonly #open = new Map<number, Question>();
  #last = 0;

  get size(): number {
    return this.#open.size;
  }

  /** Passes a new number to `send`, and returns the reply. */
  add(asker: number, send: (n: number) => void): Promise<unknown> {
    const n = ++this.#last;
    send(n);
    return new Promise((resolve, reject) => this.#open.set(n, { asker, resolve, reject }));
  }

  /** Returns whether an invocation or attempt waits for a reply. */
  has(asker: number): boolean {
    return [...this.#open.values()].some((question) => question.asker === asker);
  }

  /** Handles an `answer` message. */
  answer(answers: readonly Answer[], refusal: (status: string, text: string, cause?: Cause) => Error): void {
    for (const { number, status, reply, cause } of answers) {
      const question = this.#open.get(number);
      this.#open.delete(number);
      if (status === "OK") question?.resolve(reply ?? undefined);
      else question?.reject(refusal(status, String(reply), cause));
    }
  }

  /** Forgets the calls of an invocation or attempt, and passes each to `dropped`. */
  drop(asker: number, dropped: (n: number, reject: Question["reject"]) => void): void {
    for (const [n, question] of this.#open) {
      if (question.asker !== asker) continue;
      this.#open.delete(n);
      dropped(n, question.reject);
    }
  }
}
