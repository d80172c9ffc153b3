/**
 * Stores for `useSyncExternalStore`. Creating one starts nothing, because React may discard a render or run it on a
 * server. The first listener starts the subscription, and the last one closes it.
 */
import { type Client, sessionOf } from "../browser/client.ts";
import { CONNECTING, IDLE, LiveView, type Reducer, type Snapshot } from "./live.ts";

/** An entity's view, as one component sees it. */
export interface Store {
  subscribe: (listener: () => void) => () => void;
  snapshot: () => Snapshot;
  serverSnapshot: () => Snapshot;
  retry: () => void;
}

type Subscriptions = Map<string, { live: LiveView; listeners: Set<() => void> }>;

/** Components without a reducer share subscriptions. Different clients and different users never do. */
const shared = new WeakMap<object, Subscriptions>();

export const idleStore: Store = {
  subscribe: () => () => {},
  snapshot: () => IDLE,
  serverSnapshot: () => IDLE,
  retry: () => {},
};

/** Returns a store for an entity's view. */
export function newStore(client: Client<any>, kind: string, id: string, reduce?: Reducer, tasks = false): Store {
  if (!shared.has(client)) shared.set(client, new Map());
  const all: Subscriptions = reduce ? new Map() : shared.get(client)!;
  const key = `${sessionOf(client)} ${tasks} ${kind}/${id}`;
  const notify = () => all.get(key)?.listeners.forEach((listener) => listener());
  const start = (snapshot = CONNECTING) =>
    Object.assign(new LiveView(client, kind, id, reduce, tasks, notify), { snapshot });
  const retry = () => {
    const subscription = all.get(key);
    if (subscription?.live.snapshot.status !== "failed") return;
    subscription.live.close();
    subscription.live = start();
    notify();
  };
  return {
    subscribe(listener) {
      // The failure stays visible meanwhile. Otherwise a component that is mounted to show it would cause a loop.
      const failed = all.get(key);
      if (failed?.live.hasFailed) failed.live = start(failed.live.snapshot);
      const subscription = all.get(key) ?? { live: start(), listeners: new Set() };
      all.set(key, subscription);
      subscription.listeners.add(listener);
      return () => {
        subscription.listeners.delete(listener);
        if (subscription.listeners.size > 0) return;
        subscription.live.close();
        all.delete(key);
      };
    },
    snapshot: () => all.get(key)?.live.snapshot ?? CONNECTING,
    serverSnapshot: () => CONNECTING,
    retry,
  };
}
