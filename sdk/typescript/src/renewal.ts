/**
 * Keeps a token fresh, for the clients of pages and of Node.js: a function of the application is asked for a new one
 * before the last one ends, and when a node has refused it.
 *
 * Nothing runs while nobody needs a token. The function is asked once at a time, with a pause in between that grows
 * while it fails. Times are those of the wall clock, which goes on while a machine sleeps; only differences count.
 */
import { Refused } from "./errors.ts";

/** Returns a fresh token, or nothing if none exists or it is in a cookie. Throw `Refused` to stop retries. */
// eslint-disable-next-line @typescript-eslint/no-invalid-void-type -- one that renews a cookie has no return
export type TokenFunction = () => string | undefined | void | Promise<string | undefined | void>;

export const TOKEN_BYTES_MAX = 16384;

/** In ms. Tests have less patience. */
export const renewalTimes = { patience: 10_000, pause: 250, pauseMax: 5000 };
/** A token is renewed when a quarter of its time is left, and no earlier than so long before its end. */
const EARLY_MS_MAX = 60_000;

/** Returns a token without what is pasted with it: blanks, a byte-order mark, "Bearer". */
export function tidyToken(text: string): string {
  return text
    .replace(/[\u200b\u200e\u200f\u2060]/g, "")
    .trim()
    .replace(/^(authorization:\s*)?bearer\s+/i, "");
}

/** Returns a tidy token. Throws a `TypeError`, which does not show the text, if no node would take it. */
export function checkToken(text: unknown): string {
  if (typeof text !== "string") throw new TypeError(`a token must be a string, not ${typeof text}`);
  const token = tidyToken(text);
  if (token.length > TOKEN_BYTES_MAX)
    throw new TypeError(
      `the token has ${token.length} characters, but the limit is ${TOKEN_BYTES_MAX}; remove some claims`,
    );
  if (/[^!-~]|["']/.test(token)) throw new TypeError("a token must be ASCII without whitespace or quotes");
  return token;
}

/** Returns the claims of a JWT without verifying them, or undefined for any other token. */
export function claimsOf(token: string): Record<string, unknown> | undefined {
  try {
    const claims: unknown = JSON.parse(atob((token.split(".")[1] ?? "").replaceAll("-", "+").replaceAll("_", "/")));
    return typeof claims === "object" && claims !== null ? (claims as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

/** Returns how many ms a signed token that has just come will last at most; Infinity: it does not tell. */
export function timeLeftOf(token: string): number {
  const { exp, iat } = claimsOf(token) ?? {};
  if (typeof exp !== "number") return Infinity;
  // The clock may be wrong by hours, so it can only shorten the lifetime: of a token that has lain in a cache.
  const spans = [exp - Date.now() / 1000, typeof iat === "number" ? exp - iat : 0];
  return 1000 * Math.min(...spans.filter((span) => span > 0));
}

/** The token that a function has given last. */
export class Renewal {
  /** Empty: there is none, or it is in a cookie. */
  text = "";
  /** Grows with each new token. */
  generation = 0;
  /** Called each time that the function has returned a token. */
  onToken: (() => void) | undefined;
  readonly #ask: TokenFunction;
  readonly #askTimeLeft: (() => Promise<number>) | undefined;
  #failure: Refused | undefined;
  #running: Promise<Refused | undefined> | undefined;
  #dueAt = 0;
  #endsAt = 0;
  #askedAt = -Infinity; // not by the wall clock
  #pauseMs = renewalTimes.pause;

  /** `askTimeLeft` tells how long a token lasts that the function does not show. */
  constructor(ask: TokenFunction, askTimeLeft?: () => Promise<number>) {
    this.#ask = ask;
    this.#askTimeLeft = askTimeLeft;
  }

  /** In how many ms it is time for a new token. */
  get dueMs(): number {
    return this.#dueAt - Date.now();
  }

  /** Why there is no token, for who cannot wait any longer. */
  get why(): string {
    return this.#failure?.message ?? "the token function has not returned yet";
  }

  /** Says whether the token can be used. Has a new one fetched if it is time. */
  isReady(): boolean {
    if (this.dueMs <= 0) void this.renew();
    return Date.now() < this.#endsAt;
  }

  /** Notes that a node has refused the token of that generation. */
  refuse(generation: number): void {
    if (generation === this.generation) this.#dueAt = this.#endsAt = 0;
  }

  /** Asks the function, or waits for who does. Returns why it has failed: UNAVAILABLE, unless it has thrown `Refused`. */
  renew(): Promise<Refused | undefined> {
    return (this.#running ??= this.#run().finally(() => (this.#running = undefined)));
  }

  async #run(): Promise<Refused | undefined> {
    await inBackground(this.#askedAt + this.#pauseMs - performance.now()).over;
    const patience = inBackground(renewalTimes.patience);
    try {
      const given = await Promise.race([this.#fetch(), patience.over]);
      if (!given) throw new Error(`it did not return within ${renewalTimes.patience / 1000} s`);
      this.#take(given.text, given.leftMs);
      this.#failure = undefined;
      this.#pauseMs = renewalTimes.pause;
    } catch (error) {
      this.#failure = failureOf(error);
      this.#pauseMs = Math.min(2 * this.#pauseMs, renewalTimes.pauseMax);
    }
    patience.end();
    this.#askedAt = performance.now();
    return this.#failure;
  }

  async #fetch(): Promise<{ text: string; leftMs: number }> {
    const text = checkToken((await this.#ask()) ?? "");
    return { text, leftMs: text || !this.#askTimeLeft ? timeLeftOf(text) : await this.#askTimeLeft() };
  }

  #take(text: string, leftMs: number): void {
    const now = Date.now();
    const isSame = text !== "" && text === this.text;
    if (!isSame) this.generation++;
    this.text = text;
    // A token that seems to have ended is tried all the same: the nodes decide.
    const left = Math.max(isSame && this.#endsAt > 0 ? this.#endsAt - now : leftMs, renewalTimes.pause);
    this.#endsAt = now + left;
    this.#dueAt = this.#endsAt - Math.min(left / 4, EARLY_MS_MAX);
    this.onToken?.();
  }
}

function failureOf(error: unknown): Refused {
  if (error instanceof Refused) return error;
  const why = (error instanceof Error ? error.message : String(error)).replace(/eyJ[\w.-]+/g, "(a token)");
  return new Refused("UNAVAILABLE", `the token function failed: ${why}`);
}

/** Begins a wait that keeps no process alive. */
function inBackground(ms: number): { over: Promise<void>; end: () => void } {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const over = new Promise<void>((resolve) => (ms > 0 ? (timer = setTimeout(resolve, ms)) : resolve()));
  (timer as { unref?: () => void } | undefined)?.unref?.();
  return { over, end: () => clearTimeout(timer) };
}
