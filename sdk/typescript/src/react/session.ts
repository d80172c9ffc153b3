/** Keeps the data of one client, user or entity from being rendered for another. */
import { useInsertionEffect, useRef, useSyncExternalStore } from "react";
import { sessionOf } from "../browser/client.ts";
import { onTokenChange } from "../browser/token.ts";
import { difference } from "../difference.ts";

/** Returns a number that changes when the client's user does, and renders the component again then. */
export function useSession(client: object | null | undefined): number {
  const session = () => (client ? sessionOf(client) : 0);
  return useSyncExternalStore(onTokenChange, session, session);
}

/**
 * Returns `value` if it was given for this `owner`, and otherwise undefined.
 *
 * A value belongs to the owner with which it was first rendered. An equal copy is the same value, because options need
 * not be memoized. A part of the owner that was undefined, as the client can be during hydration, is filled in later.
 */
export function useOwnValue<Value>(value: Value | undefined, owner: readonly unknown[]): Value | undefined {
  const first = useRef<{ value: Value; owner: readonly unknown[] } | undefined>(undefined);
  const known = first.current && difference(first.current.value, value, "") === undefined ? first.current.owner : [];
  const isOwn = known.every((part, i) => part === undefined || part === owner[i]);
  useInsertionEffect(() => {
    if (isOwn && value !== undefined) first.current = { value, owner };
  });
  return isOwn || isBlank(value) ? value : undefined;
}

/** Returns whether a value has no data, so that it is a placeholder: `[]`, or `{ count: 0, names: [] }`. */
function isBlank(value: unknown): boolean {
  if (typeof value !== "object" || value === null || value instanceof Date) return !value;
  return Symbol.iterator in value
    ? [...(value as Iterable<unknown>)].length === 0
    : Object.values(value).every(isBlank);
}
