/** Waiting with a deadline, as long as the child processes that a test needs are alive. */
import type { ChildProcess } from "node:child_process";
import { setTimeout as pause } from "node:timers/promises";

export const DEADLINE_MS = 60_000;

/** The functions that fail the waits in progress. */
const waiters = new Set<(error: Error) => void>();
/** Exits that no wait has reported yet. */
const exits = new Map<ChildProcess, Error>();
const needed = new Set<ChildProcess>();

/** Makes waits fail, with the child's output, if the child exits before it is released. */
export function need(child: ChildProcess, output: () => string): void {
  needed.add(child);
  child.once("close", (code, signal) => {
    if (!needed.delete(child)) return;
    const error = new Error(`${child.spawnargs.join(" ")} exited with ${signal ?? code}:\n${output()}`);
    if (waiters.size === 0) exits.set(child, error);
    for (const fail of waiters) fail(error);
  });
}

/** Allows a child to exit. */
export function release(child: ChildProcess): void {
  needed.delete(child);
  exits.delete(child);
}

/** Waits for a promise. Fails at the deadline, or as soon as a needed child has exited. */
export async function soon<T>(promise: Promise<T>, what: string | (() => string)): Promise<T> {
  let fail: (error: Error) => void = () => {};
  const failure = new Promise<never>((_, reject) => (fail = reject));
  const timeOut = () => fail(new Error(`timed out waiting for ${typeof what === "string" ? what : what()}`));
  const timer = setTimeout(timeOut, DEADLINE_MS);
  waiters.add(fail);
  for (const error of exits.values()) fail(error);
  exits.clear();
  try {
    return await Promise.race([promise, failure]);
  } finally {
    clearTimeout(timer);
    waiters.delete(fail);
  }
}

/** Waits until a condition is true. Fails as `soon` does. */
export async function until(condition: () => unknown, what: string | (() => string)): Promise<void> {
  let isOver = false;
  const poll = async () => {
    while (!isOver && !(await condition())) await pause(5);
  };
  try {
    await soon(poll(), what);
  } finally {
    isOver = true;
  }
}
