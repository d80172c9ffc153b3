/**
 * Turns the node's lists of watchers into calls of `onWatch` and `onUnwatch`.
 *
 * The announced users are saved in a hidden member of the state, so they commit with the hooks' changes. When the node
 * finds the list too long for that, it moves to a hidden table, and the member is `true`.
 *
 * If the owner and the watchers disappear together, nothing would load the entity again. A hidden reminder does, and a
 * timer then keeps the entity loaded until the node's list is complete.
 */
import type { Method } from "./kind.ts";
import type { Turn } from "./turn.ts";

/** The name of the hidden member, table, reminder and timer. */
export const WATCHERS = "$watchers";
const RECHECK = 300_000; // ms
const STAY = 30_000; // ms

/** Names the presence hook in a class that uses `onWatch` for something else: `[onWatch](user: string) { … }`. */
export const onWatch: unique symbol = Symbol.for("troupe.onWatch");
/** Names the presence hook in a class that uses `onUnwatch` for something else. */
export const onUnwatch: unique symbol = Symbol.for("troupe.onUnwatch");

/** The request of a `watchers` call. */
interface Watchers {
  users: string[];
  partial: boolean;
  /** The keys of the hidden table, or `false` if the list belongs in the state. */
  table: string[] | false;
}

/** Handles a `watchers` call. */
export function updatePresence(turn: Turn, { users, partial, table }: Watchers): unknown {
  const saved = turn.watchers;
  const before = new Set([...(saved === true ? [] : saved), ...(table || [])]);
  const after = new Set(partial ? [...before, ...users] : users);
  const left = [...before].filter((user) => !after.has(user));
  const came = [...after].filter((user) => !before.has(user));
  const isMoving = (saved === true) !== Array.isArray(table);
  const isChanged = isMoving || left.length + came.length > 0;
  turn.method = turn.kind.builtIn("onWatch", isChanged ? "durable" : "read");
  if (!isChanged) return undefined;
  if (table) writeTable(turn, new Set(table), after);
  remember(turn, table && after.size > 0 ? true : [...after]);
  const { watchHook, unwatchHook } = turn.kind;
  return announce(turn, [unwatchHook, left], [watchHook, came]);
}

function writeTable(turn: Turn, before: ReadonlySet<string>, after: ReadonlySet<string>): void {
  if (after.size === 0) return turn.add(`["clear","${WATCHERS}"]`);
  for (const user of before) if (!after.has(user)) turn.add(`["remove","${WATCHERS}",${JSON.stringify(user)}]`);
  for (const user of after) if (!before.has(user)) turn.add(`["put","${WATCHERS}",${JSON.stringify(user)},true]`);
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
  const saved = turn.watchers;
  if (turn.kind.hasPresence && (saved === true || saved.length > 0))
    return turn.add(`["timer","${WATCHERS}",${STAY},null]`);
  if (saved === true) turn.add(`["clear","${WATCHERS}"]`);
  remember(turn, []);
}

function remember(turn: Turn, users: string[] | true): void {
  turn.watchers = users;
  if (users !== true && users.length === 0) turn.add(`["forget","${WATCHERS}"]`);
  else turn.add(`["remind","${WATCHERS}",${turn.call.now + RECHECK},${RECHECK},"once",null]`);
}

/** Applies a function to a state without showing it the hidden member. */
export function keepingWatchers<S extends object | null | undefined>(state: S, change: (state: S) => S): S {
  if (!state || !(WATCHERS in state)) return change(state);
  const { [WATCHERS]: users, ...fields } = state;
  return { ...change(fields as S), [WATCHERS]: users };
}
