/** Sends what handlers print to the node, whose log names the entity that was at work. */
import { AsyncLocalStorage } from "node:async_hooks";
import { format } from "node:util";
import type { Observation } from "../middleware/observation.ts";
import type { Turn } from "./turn.ts";

const LEVELS = { debug: "debug", log: "info", info: "info", warn: "warn", error: "error" } as const;

/** A level of the node's log. */
export type Level = (typeof LEVELS)[keyof typeof LEVELS];

/** A running handler. Its turn may have gone on to another call. */
export interface Handler {
  readonly turn: Turn;
  readonly observation: Observation;
}

const later = new AsyncLocalStorage<Handler>();

/** Has the turn whose calls are on the stack. */
export const running: { turn: Turn | undefined } = { turn: undefined };

/** Runs an `async` handler in such a way that what it prints later is known to be its own. */
export function within<T>(turn: Turn, run: () => T): T {
  return later.run({ turn, observation: turn.observation }, run);
}

/** Returns the handler that runs now, if one does. */
export function currentHandler(): Handler | undefined {
  const { turn } = running;
  return turn === undefined ? later.getStore() : { turn, observation: turn.observation };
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
  if (!isTaken) redirectConsole();
  isTaken = true;
  sinks.add(sink);
  return () => void sinks.delete(sink);
}

function redirectConsole(): void {
  const before = { ...console };
  for (const [name, level] of Object.entries(LEVELS) as [keyof typeof LEVELS, Level][]) {
    console[name] = (...values: unknown[]): void => {
      if (![...sinks].some((sink) => sink(level, values))) before[name](...values);
    };
  }
}
