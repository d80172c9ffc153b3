/** Sends what handlers print to the node, whose log names the entity that was at work. */
import { AsyncLocalStorage } from "node:async_hooks";
import { format, inspect } from "node:util";
import type { Turn } from "./turn.ts";

const LEVELS = { debug: "debug", log: "info", info: "info", warn: "warn", error: "error" } as const;

/** A level of the node's log. */
export type Level = (typeof LEVELS)[keyof typeof LEVELS];

const later = new AsyncLocalStorage<{ turn: Turn; epoch: number }>();

/** Has the turn whose calls are on the stack. */
export const running: { turn: Turn | undefined } = { turn: undefined };

/** Runs an `async` handler in such a way that what it prints later is known to be its own. */
export function within<T>(turn: Turn, run: () => T): T {
  return later.run({ turn, epoch: turn.epoch }, run);
}

/** Returns the turn that has started the running code. Its call may have ended, as for an interval or a shared socket. */
export function originTurn(): Turn | undefined {
  return running.turn ?? later.getStore()?.turn;
}

/** Returns the turn whose current call the running code belongs to, if any. */
export function currentTurn(): Turn | undefined {
  if (running.turn !== undefined) return running.turn;
  const origin = later.getStore();
  return origin !== undefined && origin.epoch === origin.turn.epoch ? origin.turn : undefined;
}

/** Each returns whether it has logged the values. A process can have several connections, which end in any order. */
const sinks = new Set<(level: Level, values: unknown[]) => boolean>();
let isTaken = false;

/**
 * Passes `console` output to `say`, until the returned function is called. `now` returns the turn or attempt that is
 * running, if any. Other output is printed as usual.
 */
export function takeConsole<T>(
  now: () => T | undefined,
  say: (source: T, level: Level, text: string) => void,
): () => void {
  const sink = (level: Level, values: unknown[]): boolean => {
    const source = now();
    if (source !== undefined) say(source, level, format(...values));
    return source !== undefined;
  };
  redirectConsole();
  sinks.add(sink);
  return () => void sinks.delete(sink);
}

/** Wraps `console`, once. Call this before the application loads, or the sinks bypass its wrappers, such as Sentry's. */
export function redirectConsole(): void {
  if (isTaken) return;
  isTaken = true;
  const before = { ...console };
  for (const [name, level] of Object.entries(LEVELS) as [keyof typeof LEVELS, Level][]) {
    console[name] = (...values: unknown[]): void => {
      if (![...sinks].some((sink) => sink(level, values))) before[name](...values);
    };
  }
  // The other methods of `console` print through those above.
  console.dir = (value: unknown, options?: object) => console.log(inspect(value, { customInspect: false, ...options }));
}
