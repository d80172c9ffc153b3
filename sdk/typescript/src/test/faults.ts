/**
 * Faults of handlers while a test runs. A call that has failed ends with the text that its caller gets; here it finds the
 * error again, so that the test shows the author's line. And what nobody hears of, such as a fault in a reminder, is kept
 * for the test.
 */
import { Refused } from "../errors.ts";
import { splitRefusal } from "../refusal.ts";

const TEXT_MAX = 400; // of what a caller is told, so much is surely there

interface Fault {
  readonly title: string; // "jar/a due"
  readonly text: string; // as its caller is told
  readonly error: unknown;
}

export class Faults {
  #faults: Fault[] = [];
  readonly #told = new Map<string, unknown>(); // errors by their text, which others may pass on

  add(title: string, text: string, error: unknown): void {
    this.#faults.push({ title, text, error });
  }

  /** Returns what a caller is told of a refusal, with the error behind it if there is one. It counts as told then. */
  refusal(status: string, text: string): Refused {
    const key = (splitRefusal(text)?.[1] ?? text).slice(0, TEXT_MAX);
    const at = this.#faults.findIndex((fault) => fault.text.slice(0, TEXT_MAX) === key);
    if (at >= 0) this.#told.set(key, this.#faults.splice(at, 1)[0]!.error);
    const refusal = new Refused(status, text);
    if (this.#told.has(key)) refusal.cause = this.#told.get(key);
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
