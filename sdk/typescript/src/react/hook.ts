/** The `useEntity` hook. */
import { useInsertionEffect, useMemo, useRef, useSyncExternalStore } from "react";
import type { Client } from "../browser/client.ts";
import { snake } from "../names.ts";
import type { ConnectionStatus, TaskOutput } from "../news.ts";
import { checkOptions } from "../options/check.ts";
import { USE_ENTITY } from "../options/clients.ts";
import type { Reducer } from "./live.ts";
import type { EntityOptions } from "./options.ts";
import { useOwnValue, useSession } from "./session.ts";
import { idleStore, newStore } from "./store.ts";

const NO_TASKS: readonly TaskOutput[] = [];

/** The return type of a class's `view` method, or `any` for a kind without a class. */
export type ViewOf<Kind> = 0 extends 1 & Kind ? any : Kind extends { prototype: { view(): infer View } } ? View : any;

/** The result of `useEntity`. */
export interface LiveEntity<View> {
  /** The entity's view. Undefined while loading, after a failure, and if the entity has no view. */
  readonly view: View | undefined;
  /** With the option `tasks`: the unfinished tasks that have emitted, each with its output so far. */
  readonly tasks: readonly TaskOutput[];
  readonly status: ConnectionStatus;
  /** The reason for the status `"failed"`: a `Refused`, or the error that `reduce` threw. */
  readonly error: Error | undefined;
  /** Subscribes again after a failure. */
  readonly retry: () => void;
}

/**
 * Returns an entity's view, and renders the component again when the view changes.
 *
 * ```ts
 * const { view, status } = useEntity(troupe, "room", "lobby");
 * ```
 *
 * Without a client or an id, the hook is idle. Keep the client between renders. The view of a previous client, user or
 * id is never returned.
 */
export function useEntity<Kinds, Name extends keyof Kinds & string>(
  client: Client<Kinds> | null | undefined,
  kind: Name,
  id: string | null | undefined,
  options: EntityOptions<ViewOf<Kinds[Name]>> = {},
): LiveEntity<ViewOf<Kinds[Name]>> {
  checkOptions(USE_ENTITY, options);
  const { reduce, tasks: withTasks = false } = options;
  const session = useSession(client);
  const owner = [client ?? undefined, client ? session : undefined, kind, id || undefined];
  const initialView = useOwnValue(options.initialView, owner);
  const latestReduce = useRef(reduce);
  // Unlike a layout effect, an insertion effect causes no warning on a React 18 server.
  useInsertionEffect(() => {
    if (reduce) latestReduce.current = reduce;
  }, [reduce]);

  const hasReducer = reduce !== undefined;
  const store = useMemo(() => {
    if (!client || !id) return idleStore;
    const apply: Reducer = (view, event) => latestReduce.current!(view, event);
    return newStore(client, snake(kind), id, hasReducer ? apply : undefined, withTasks);
  }, [client, session, kind, id, hasReducer, withTasks]);

  const snapshot = useSyncExternalStore(store.subscribe, store.snapshot, store.serverSnapshot);
  const { status, error, tasks = NO_TASKS } = snapshot;
  const view = "view" in snapshot ? (snapshot.view as typeof initialView) : initialView;
  return useMemo(() => ({ view, tasks, status, error, retry: store.retry }), [view, tasks, status, error, store]);
}
