/**
 * Follows one run of a roles function across its `await`s, to notice a promise that it drops. A promise is truthy, so
 * `isAdmin(caller) && "admin"` would admit every user.
 *
 * V8's promise hooks show which promises the run creates, and when it continues. Code without promises pays nothing.
 *
 * No hook shows the truth test itself, so a later run could test the dropped promise again, from a cache, unnoticed.
 * `Dropped` prevents such runs for as long as that promise exists.
 */
import v8 from "node:v8";
import { forbidClock } from "./clock.ts";

const RUN = Symbol("troupe.rolesRun");
const READER = Symbol("troupe.rolesReader");
const CHAIN = Symbol("troupe.chain");
type Owned = Promise<unknown> & { [RUN]?: RolesRun; [CHAIN]?: Chain };

/** A promise, and those that `then`, `catch` and `finally` derive from it. One of them must be awaited or returned. */
interface Chain {
  isUsed: boolean;
}

let current: RolesRun | undefined;
let restoreClock: (() => void) | undefined;
let hasHooks = false;

export class RolesRun {
  readonly forbidsClock: boolean;
  /** The error for a clock read, even if the function has caught it. */
  clockError: TypeError | undefined;
  /** Absent until the run creates a promise. */
  chains: Chain[] | undefined;
  isOver = false;

  constructor(forbidsClock: boolean) {
    this.forbidsClock = forbidsClock;
  }

  /** Returns whether the run has left a promise unused. A synchronous function cannot have used any promise's value. */
  hasDropped(wasAsync: boolean): boolean {
    return this.chains !== undefined && !(wasAsync && this.chains.every((chain) => chain.isUsed));
  }

  /** Throws a TypeError if the result must not count. */
  check(wasAsync: boolean): void {
    if (this.clockError !== undefined) throw this.clockError;
    if (this.hasDropped(wasAsync))
      throw new TypeError(
        "`roles` has neither awaited nor returned a promise, which counts as true: an `await` is missing. " +
          "For several promises, use `Promise.all`",
      );
  }
}

/**
 * The runs of one roles function that have dropped a promise. Each promise refers to its run, and so keeps it alive.
 * A library may keep a promise for its own reasons, so a run counts only against its caller, unless it was synchronous and
 * gave a role.
 */
export class Dropped {
  readonly #alive = new Map<string, number>(); // by the caller's name; "" stands for all
  readonly #runs = new FinalizationRegistry<string>((name) => {
    const n = this.#alive.get(name)! - 1;
    if (n > 0) this.#alive.set(name, n);
    else this.#alive.delete(name);
  });

  add(run: RolesRun, caller: string): void {
    this.#alive.set(caller, (this.#alive.get(caller) ?? 0) + 1);
    this.#runs.register(run, caller);
  }

  /** Throws a TypeError until the promises of the runs that count against the caller have been garbage collected. */
  check(caller: string): void {
    if (this.#alive.size > 0 && (this.#alive.has("") || this.#alive.has(caller)))
      throw new TypeError(
        "`roles` denies, because an earlier run has dropped a promise that may still be cached: an `await` is missing",
      );
  }
}

/** Has a promise that was created outside of the hooks keep a run alive. Returns the promise. */
export function tieToRun<P extends object>(promise: P, run: RolesRun | undefined): P {
  return run === undefined ? promise : Object.assign(promise, { [READER]: run });
}

/** Attributes the code that follows to a run, or to none. Returns the previous run. */
export function switchRun(run: RolesRun | undefined): RolesRun | undefined {
  const previous = current;
  current = run;
  restoreClock?.();
  restoreClock = run?.forbidsClock ? forbidClock(run) : undefined;
  return previous;
}

/** Runs a promise's `then` or `finally` with these callbacks, and adds the result to its chain. */
export function extendChain<P extends Owned>(promise: Owned, callbacks: unknown[], derive: () => P): P {
  if (current === undefined) return derive();
  const chain = promise[CHAIN] ?? startChain(current, promise);
  const isUsed = chain.isUsed || callbacks.some(isResolver);
  const derived = derive(); // reads the constructor, which is not a use here
  chain.isUsed = isUsed;
  if (isUsed) return derived;
  derived[CHAIN] = chain;
  return Object.setPrototypeOf(derived, WATCHED) as P;
}

/** Returns whether a callback settles another promise, as those of `Promise.all` and of `return` do. */
function isResolver(callback: unknown): boolean {
  return typeof callback === "function" && callback.name === "" && String(callback).endsWith("{ [native code] }");
}

function startChain(run: RolesRun, promise: Owned): Chain {
  const chain = (promise[CHAIN] = { isUsed: false });
  (run.chains ??= []).push(chain);
  return chain;
}

/** The prototype of a run's promises. `await` does not call `then`, but it reads the constructor. */
const WATCHED: object & ThisType<Owned> = {
  __proto__: Promise.prototype,
  get constructor() {
    if (this[CHAIN] !== undefined) this[CHAIN].isUsed = true;
    return Promise;
  },
  then(...callbacks: Parameters<Owned["then"]>) {
    return extendChain(this, callbacks, () => Promise.prototype.then.apply(this, callbacks));
  },
  finally(callback: () => void) {
    return extendChain(this, [], () => Promise.prototype.finally.call(this, callback));
  },
};

function init(promise: Owned, parent: Owned | undefined): void {
  if (current === undefined) return;
  promise[RUN] = current;
  current.chains ??= [];
  // The engine itself drops promises that have a parent, and a subclass needs its prototype.
  if (parent !== undefined || Object.getPrototypeOf(promise) !== Promise.prototype) return;
  startChain(current, promise);
  Object.setPrototypeOf(promise, WATCHED);
}

/** Installs the hooks, once. Throws in a runtime that has none. */
export function watchPromises(): void {
  if (hasHooks) return;
  v8.promiseHooks.createHook({
    init,
    before(promise: Owned) {
      if (promise[RUN]?.isOver === false) switchRun(promise[RUN]);
    },
    after() {
      if (current !== undefined) switchRun(undefined);
    },
  });
  hasHooks = true;
}
