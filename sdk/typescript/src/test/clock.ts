/**
 * The time of a world, for `async` handlers: `await setTimeout(60_000)` takes as long as the world lets a minute pass, which
 * is no time at all. All else in the test's process has the real time.
 */
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import promises from "node:timers/promises";
import { promisify } from "node:util";

const real = { setTimeout: timers.setTimeout, clearTimeout: timers.clearTimeout, setInterval: timers.setInterval };
const realSleep = promises.setTimeout;

/** Waits for so many ms of the real time. */
export const sleep = (ms: number): Promise<void> => realSleep(ms);

/** A timer in the time of a world. It does what that of Node.js does. */
class Timer {
  readonly clock: Clock;
  readonly run: () => void;
  readonly ms: number;
  readonly invocation: number;
  readonly period: number | undefined;
  due = 0;

  constructor(clock: Clock, run: () => void, ms: number, invocation: number, period?: number) {
    this.clock = clock;
    this.run = run;
    this.ms = Math.max(1, Math.ceil(ms || 0));
    this.invocation = invocation;
    this.period = period;
    this.refresh();
  }

  refresh(): this {
    this.due = this.clock.now + this.ms;
    this.clock.add(this);
    return this;
  }
  ref(): this {
    return this;
  }
  unref(): this {
    return this;
  }
  hasRef(): boolean {
    return true;
  }
  close(): this {
    this.clock.cancel(this);
    return this;
  }
  [Symbol.dispose](): void {
    this.close();
  }
}

const here = new AsyncLocalStorage<{ clock: Clock; invocation: number }>();

/** The time, and what is to happen at which. */
export class Clock {
  now = 0;
  readonly #timers = new Set<Timer>();

  /** Runs a handler of an invocation in this time. */
  within<T>(invocation: number, run: () => T): T {
    watchTimers();
    return here.run({ clock: this, invocation }, run);
  }

  /** Whether who asks this is a handler that runs in this time. */
  get isHere(): boolean {
    return here.getStore()?.clock === this;
  }

  /** Calls a function after so many ms, and returns the timer. An `invocation` waits for it; 0: none does. */
  after(ms: number, run: () => void, invocation = 0, period?: number): Timer {
    return new Timer(this, run, ms, invocation, period);
  }

  add(timer: Timer): void {
    this.#timers.add(timer);
  }

  cancel(timer: Timer): void {
    this.#timers.delete(timer);
  }

  /** Returns whether an invocation waits for a time to come. */
  awaits(invocation: number): boolean {
    return [...this.#timers].some((timer) => timer.invocation === invocation);
  }

  /** When something is to happen next; `undefined`: nothing is. */
  get next(): number | undefined {
    return this.#timers.size === 0 ? undefined : Math.min(...[...this.#timers].map(({ due }) => due));
  }

  /** Goes on to a time, and has happen what is due. */
  goOn(now: number): void {
    this.now = Math.max(now, this.now);
    const due = [...this.#timers].filter((timer) => timer.due <= this.now).sort((a, b) => a.due - b.due);
    for (const timer of due) {
      if (!this.#timers.has(timer) || timer.due > this.now) continue; // one before it has seen to that
      if (timer.period === undefined) this.#timers.delete(timer);
      else timer.due = this.now + Math.max(1, timer.period);
      timer.run();
    }
  }
}

let watched = false;

/** Gives handlers timers of their world's time, from now on. Who is in no world gets what there was. */
function watchTimers(): void {
  if (watched) return;
  watched = true;
  const begin = (run: (...values: any[]) => void, ms: number | undefined, values: unknown[], repeats: boolean) => {
    const { clock, invocation } = here.getStore()!;
    const bound = AsyncResource.bind(() => run(...values));
    return clock.after(ms ?? 0, bound, invocation, repeats ? (ms ?? 0) : undefined);
  };
  const setTimeout = (run: (...values: any[]) => void, ms?: number, ...values: unknown[]) =>
    here.getStore() === undefined ? real.setTimeout(run, ms, ...values) : begin(run, ms, values, false);
  const setInterval = (run: (...values: any[]) => void, ms?: number, ...values: unknown[]) =>
    here.getStore() === undefined ? real.setInterval(run, ms, ...values) : begin(run, ms, values, true);
  const clearTimeout = (timer: any) => (timer instanceof Timer ? void timer.close() : real.clearTimeout(timer));
  const sleep = (ms?: number, value?: unknown, options?: { signal?: AbortSignal }) => {
    if (here.getStore() === undefined) return realSleep(ms, value, options);
    return new Promise((resolve, reject) => {
      const signal = options?.signal;
      const timer = begin(resolve, ms, [value], false);
      const stop = () => {
        timer.close();
        const error = new Error("The operation was aborted", { cause: signal!.reason });
        reject(Object.assign(error, { name: "AbortError", code: "ABORT_ERR" }));
      };
      if (signal?.aborted) stop();
      signal?.addEventListener("abort", stop, { once: true });
    });
  };
  Object.defineProperty(setTimeout, promisify.custom, { value: sleep });
  const all = { setTimeout, setInterval, clearTimeout, clearInterval: clearTimeout };
  Object.assign(globalThis, all);
  Object.assign(timers, all);
  Object.assign(promises, { setTimeout: sleep });
  syncBuiltinESMExports();
}
