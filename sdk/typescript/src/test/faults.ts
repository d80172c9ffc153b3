/**
 * Faults of handlers while a test runs. A call that has failed ends with the text that its caller gets; here it finds the
 * error again, so that the test shows the author's line. And what nobody hears of, such as a fault in a reminder or
 * an error in the node's log, is kept for the test.
 */
import type { Cause } from "../causes.ts";
import { receivedRefusal, type Refused } from "../errors.ts";

const TEXT_MAX = 400; // of what a caller is told, so much is surely there
const LOGGED_MAX = 80; // of an exception's text, so much is surely in a line of the node's log
const LOGGED = "the node logged an error";

interface Fault {
  readonly title: string; // "jar/a due"
  readonly text: string; // as its caller is told
  readonly error: unknown;
}

const keyOf = ({ text }: Fault) => text.slice(0, TEXT_MAX);

export class Faults {
  #faults: Fault[] = [];
  readonly #thrown = new Set<string>(); // the starts of the exceptions' texts
  readonly #told = new Map<string, unknown>(); // errors by their text, which others may pass on

  add(title: string, text: string, error: unknown): void {
    this.#faults.push({ title, text, error });
    this.#thrown.add(text.slice(0, LOGGED_MAX));
  }

  /** Keeps an error of the node's log, unless it only repeats a handler's exception or a line that is still kept. */
  addLogged(text: string): void {
    if ([...this.#thrown].some((key) => text.includes(key)) || this.#faults.some((fault) => fault.text === text))
      return;
    this.#faults.push({ title: LOGGED, text, error: undefined });
  }

  /** Returns what a caller is told of a refusal, with the error behind it if there is one. It counts as told then. */
  refusal(status: string, text: string, cause?: Cause): Refused {
    const at = this.#faults.findIndex((fault) => text.includes(keyOf(fault)));
    if (at >= 0) for (const fault of this.#faults.splice(at, 1)) this.#told.set(keyOf(fault), fault.error);
    const refusal = receivedRefusal(status, text, cause);
    for (const [key, error] of this.#told) if (text.includes(key)) refusal.cause = error;
    return refusal;
  }

  /** Throws the first fault of which nobody was told, nor will be: `awaited` are calls that a test still waits for. */
  check(awaited: readonly string[]): void {
    const at = this.#faults.findIndex(({ title }) => !awaited.includes(title));
    if (at < 0) return;
    const [{ title, text, error }] = this.#faults.splice(at, 1) as [Fault];
    throw new Error(`${title}: ${text}`, { cause: error });
  }
}
