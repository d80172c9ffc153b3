/** Calls that are repeated until there is an answer, over lost connections and nodes that die. */
import { ackOf } from "../acks.ts";
import { causeOf, defined, type Refused, Unanswered } from "../errors.ts";
import type { Answer } from "./answer.ts";
import { ageOf, distrustClock, newKey } from "./keys.ts";
import type { PageCallOptions } from "./options.ts";
import { pause, within } from "./pause.ts";

/** Asks once. `ms` is how long the node may take, if it is to be more than nodes allow by themselves. */
export type Attempt = (key: string, ms: number | undefined, signal: AbortSignal) => Promise<Answer>;

const ATTEMPT_MS = 10_000;
const PAUSE_MS = 200;
const PAUSE_MS_MAX = 5_000;
/** The last attempt begins so long before the end, if there is a pause then. */
const LAST_MS = 1_000;
/** So wrong may a clock be. */
const CLOCK_MS = 30_000;
/** The first new key has the nodes' time, and the second has none. */
const RENEWALS_MAX = 2;

/** Refusals after which the same call may well succeed. */
const passing = new Set(["UNAVAILABLE", "DEADLINE_EXCEEDED", "ABORTED", "UNKNOWN", "CANCELLED"]);
/** Passing refusals that leave no doubt about the outcome if a handler throws them. */
const certain = new Set(["UNAVAILABLE", "ABORTED"]);

/** Returns the reply. Throws `Refused` if the call was not done, and `Unanswered` if nobody can tell. */
export async function insist(attempt: Attempt, timeout: number, options: PageCallOptions): Promise<unknown> {
  options.signal?.throwIfAborted();
  const tries = new Tries(options.key, timeout);
  for (;;) {
    const answer = await within(tries.leftMs, options.signal, (signal) => attempt(tries.key, tries.longMs, signal));
    if (!answer.refused && answer.lost === undefined) {
      options.onAck?.(answer.ack ?? ackOf(options)); // at least what was asked for
      if (answer.warning) (options.onWarning ?? console.warn)(answer.warning);
      return answer.reply;
    }
    const waitMs = tries.judge(answer);
    if (options.once || options.signal?.aborted || waitMs >= tries.timeMs) throw tries.lastWord(answer);
    options.retrying?.(whyOf(answer));
    await pause(waitMs, options.signal);
    if (options.signal?.aborted) throw tries.lastWord(answer);
  }
}

const whyOf = ({ refused, lost }: Answer) => refused?.message ?? lost ?? "";

/** Remembers the attempts of a call, and judges whether there is to be another one. */
class Tries {
  /** The same for all, unless no earlier one can have been executed. */
  key: string;
  readonly #isOwnKey: boolean;
  readonly #end: number; // not by the clock, which may be set meanwhile
  #attemptMs = ATTEMPT_MS;
  #pauseMs = PAUSE_MS;
  #renewals = 0;
  #mayBeDone = false;
  #errorId: string | undefined;
  #refusal: Refused | undefined; // the latest of the application

  constructor(key: string | undefined, timeout: number) {
    this.key = key ?? newKey();
    this.#isOwnKey = key === undefined;
    this.#end = performance.now() + timeout;
  }

  /** For the whole call. */
  get timeMs(): number {
    return this.#end - performance.now();
  }

  /** For the next attempt. */
  get leftMs(): number {
    return Math.min(this.#attemptMs, this.timeMs);
  }

  /** The same, for the node, if it has to know. */
  get longMs(): number | undefined {
    return this.#attemptMs > ATTEMPT_MS ? Math.ceil(this.leftMs) : undefined;
  }

  /** Returns for how long to wait before the next attempt. Throws if there is to be none. */
  judge(answer: Answer): number {
    const { refused, afterMs = 0, late = false } = answer;
    const { reason, execution, refused_by, error_id } = (refused && causeOf(refused)) ?? {};
    this.#errorId = error_id ?? this.#errorId;
    if (reason === "APPLICATION") this.#refusal = refused;
    if (reason === "REQUEST_ID_RANGE") return this.#renew(refused!);
    if (refused?.status === "UNAUTHENTICATED" && this.#mayBeDone)
      throw this.#unanswered(
        `an earlier attempt may have been executed; the last attempt failed with: ${refused.message}`,
      );
    const isBusy = reason === "BUSY";
    if (isBusy && this.#isOwnKey && !this.#mayBeDone && !this.#refusal) this.key = newKey(); // the old one would age
    if (refused && !isBusy && (!passing.has(refused.status) || reason === "TIME_LIMIT")) throw refused;
    const isRolledBack = refused_by !== undefined || (reason === "APPLICATION" && certain.has(refused!.status));
    this.#mayBeDone ||= execution !== "NOT_STARTED" && !isRolledBack;
    if (late || refused?.status === "DEADLINE_EXCEEDED") this.#attemptMs *= 2;
    const pauseMs = this.#pauseMs * (0.5 + Math.random());
    const lastMs = this.timeMs - LAST_MS;
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
    return Math.max(lastMs > 0 ? Math.min(pauseMs, lastMs) : pauseMs, afterMs);
  }

  /** The key was refused for its time: it is too old to be recognised, or the browser's clock is wrong. */
  #renew(refused: Refused): number {
    if (this.#mayBeDone) throw this.#unanswered(refused.message);
    if (this.#refusal) throw this.#refusal; // under a new key, the handler would repeat what it has asked of others
    if (!this.#isOwnKey || this.#renewals++ === RENEWALS_MAX) throw refused;
    if (Math.abs(ageOf(this.key)) < CLOCK_MS) distrustClock(); // the answer has not told the time
    this.key = newKey();
    return 0;
  }

  /** Returns what the caller is to know when there is no time left. */
  lastWord({ refused, lost }: Answer): Error {
    return refused && !this.#mayBeDone ? refused : this.#unanswered(refused?.message ?? lost);
  }

  #unanswered(text: string | undefined): Unanswered {
    return Object.assign(new Unanswered(text, true, this.#refusal), defined({ errorId: this.#errorId }));
  }
}
