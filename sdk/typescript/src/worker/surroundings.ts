/** The program around turns: a worker, or the world of a test. */
import type { Layers } from "../middleware/api.ts";
import type { Turn } from "./turn.ts";

/** The program that runs turns, as these see it. */
export interface Surroundings {
  /** The application's middleware. */
  readonly layers: Layers;
  /** Calls another entity: who asks, its kind and id as JSON, the method, the request, after how many ms to give up. */
  ask(turn: Turn, to: string, method: string, request: string, timeout: number): Promise<unknown>;
  /** Reads entries of the turn's entity. `query` is the JSON of a `read` request from the name on. */
  read(turn: Turn, query: string): Promise<unknown>;
  /** Runs a handler in such a way that what it logs later has its entity's name. */
  within<T>(turn: Turn, run: () => T): T;
  /** Calls a function after so many ms, and returns what makes it not do that. */
  after(ms: number, run: () => void): () => void;
  /** Runs a handler that may have hung before, and returns `late()` if it does not return in so many ms. */
  inTime<T>(run: () => T, ms: number, late: () => T): T;
  /** Is told of each fault. */
  failed(turn: Turn, thrown: unknown): void;
}

/** Has nothing to offer, for entities that are made by hand. */
export const NOBODY: Surroundings = {
  layers: [],
  ask: () => Promise.reject(new Error("`ask` is not available in an entity created with `new`; use a World")),
  read: () => Promise.resolve({ entries: [] }),
  within: (_, run) => run(),
  after: () => () => {},
  inTime: (run) => run(),
  failed: () => {},
};
