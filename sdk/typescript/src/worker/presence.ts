/**
 * Turns the node's lists of watchers into calls of `onWatch` and `onUnwatch`.
 *
 * The announced users are saved in a hidden member of the state, so they commit with the hooks' changes. If the owner and
 * the watchers disappear together, nothing would load the entity again. A hidden reminder does, and a timer then keeps
 * the entity loaded until the node's list is complete.
 */
import type { Method } from "./kind.ts";
import type { Turn } from "./turn.ts";

/** The name of the hidden member, reminder and timer. */
export const WATCHERS = "$watchers";
const RECHECK = 300_000; // ms
const STAY = 30_000; // ms

/** Names the presence hook in a class that uses `onWatch` for something else: `[onWatch](user: string) { … }`. */
export const onWatch: unique symbol = Symbol.for("troupe.onWatch");
/** Names the presence hook in a class that uses `onUnwatch` for something else. */
export const onUnwatch: unique symbol = Symbol.for("troupe.onUnwatch");

/** Handles a `watchers` call. */
export function updatePresence(turn: Turn, { users, partial }: { users: string[]; partial: boolean }): unknown {
  const before = new Set(turn.watchers);
  const after = new Set(partial ? [...before, ...users] : users);
  const left = [...before].filter((user) => !after.has(user));
  const came = [...after].filter((user) => !before.has(user));
  const isChanged = left.length + came.length > 0;
  turn.method = turn.kind.builtIn("onWatch", isChanged ? "durable" : "read");
  if (!isChanged) return undefined;
  remember(turn, [...after]);
  const { watchHook, unwatchHook } = turn.kind;
  return announce(turn, [unwatchHook, left], [watchHook, came]);
}

async function announce(turn: Turn, ...changes: [Method | undefined, string[]][]): Promise<void> {
  for (const [hook, users] of changes) {
    if (hook === undefined) continue;
    for (const user of users) {
      turn.scope = ` ${user}`;
      if (!(await turn.runIsolated(hook, user))) return;
    }
  }
}

/** Handles the hidden reminder and timer. */
export function recheckPresence(turn: Turn): void {
  const isTimer = turn.call.type === "timer";
  turn.method = turn.kind.builtIn("onWatch", isTimer ? "read" : "durable");
  if (isTimer) return;
  if (turn.kind.hasPresence && turn.watchers.length > 0) turn.add(`["timer","${WATCHERS}",${STAY},null]`);
  else remember(turn, []);
}

function remember(turn: Turn, users: string[]): void {
  turn.watchers = users;
  if (users.length === 0) turn.add(`["forget","${WATCHERS}"]`);
  else turn.add(`["remind","${WATCHERS}",${turn.call.now + RECHECK},${RECHECK},"once",null]`);
}

/** Applies a function to a state without showing it the hidden member. */
export function keepingWatchers<S extends object | null | undefined>(state: S, change: (state: S) => S): S {
  if (!state || !(WATCHERS in state)) return change(state);
  const { [WATCHERS]: users, ...fields } = state;
  return { ...change(fields as S), [WATCHERS]: users };
}
