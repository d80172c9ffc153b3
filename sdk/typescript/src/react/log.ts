/** The `useLog` hook. */
import { useEffect, useMemo, useState, useSyncExternalStore } from "react";
import type { Client } from "../browser/client.ts";
import { EMPTY_LOG, Follower, type FollowOptions, type LogPage, type LogSnapshot } from "../browser/follow.ts";
import { snake } from "../names.ts";
import { checkOptions } from "../options/check.ts";
import { FOLLOW } from "../options/clients.ts";
import type { Proxy } from "../types.ts";
import { useSession } from "./session.ts";

/** The type of the values in the pages that a method returns. */
export type ValueOf<Method> = 0 extends 1 & Method
  ? any
  : Method extends (...request: any) => Promise<LogPage<infer Value>>
    ? Value
    : unknown;

/** The result of `useLog`. */
export interface LiveLog<Value> extends LogSnapshot<Value> {
  /** Loads one more page. */
  readonly loadOlder: () => void;
  /** A `ref` for an element above the entries. Older entries load while it is visible. */
  readonly olderRef: (element: Element | null) => void;
  /** Subscribes again after a failure. */
  readonly retry: () => void;
}

/**
 * Returns the newest entries of a log, as `follow` does. `method` returns the log's `last(n, range)`.
 *
 * ```ts
 * const { entries, olderRef } = useLog(troupe, "chat", "7", "page");
 * ```
 *
 * Without a client or an id, the hook is idle. The entries of a previous client, user or id are never returned.
 */
export function useLog<Kinds, Name extends keyof Kinds & string, Method extends keyof Proxy<Kinds[Name]> & string>(
  client: Client<Kinds> | null | undefined,
  kind: Name,
  id: string | null | undefined,
  method: Method,
  options: FollowOptions = {},
): LiveLog<ValueOf<Proxy<Kinds[Name]>[Method]>> {
  checkOptions(FOLLOW, options);
  const { limit } = options;
  const [attempt, setAttempt] = useState(0);
  const [element, olderRef] = useState<Element | null>(null);
  const session = useSession(client);
  const store = useMemo(
    () => newLogStore(client && id ? () => start(client, snake(kind), id, method, limit) : undefined),
    [client, session, kind, id, method, limit, attempt],
  );
  const snapshot = useSyncExternalStore(store.subscribe, store.snapshot, store.serverSnapshot);
  useEffect(() => (element ? store.loadOnScroll(element) : undefined), [store, element]);
  return useMemo(() => {
    const retry = () => setAttempt((n) => n + Number(store.snapshot().status === "failed"));
    return { ...snapshot, loadOlder: store.loadOlder, olderRef, retry };
  }, [snapshot, store]);
}

function start(client: Client<any>, kind: string, id: string, method: string, limit?: number): Follower<any> {
  const follower: Follower<any> = new Follower(
    client.watch(`${kind}:${id}`, { connected: (is) => follower.connected(is) }),
    (range, options) => client.call(`${kind}/${id}`, method, range, options),
    { limit },
  );
  return follower;
}

/** Returns a store that follows while React subscribes to it. Components scroll separately, so none is shared. */
function newLogStore(open: (() => Follower<any>) | undefined) {
  const initial: LogSnapshot<any> = open ? EMPTY_LOG : { ...EMPTY_LOG, status: "idle" };
  let follower: Follower<any> | undefined;
  return {
    subscribe: (listener: () => void) => {
      follower = open?.();
      const unsubscribe = follower?.subscribe(listener);
      return () => {
        unsubscribe?.();
        follower?.close();
        follower = undefined;
      };
    },
    snapshot: () => follower?.snapshot ?? initial,
    serverSnapshot: () => initial,
    loadOlder: () => void follower?.loadOlder(),
    loadOnScroll: (element: Element) => follower?.loadOnScroll(element),
  };
}
