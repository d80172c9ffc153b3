/** The `useQuery` hook. */
import { useInsertionEffect, useMemo, useRef, useSyncExternalStore } from "react";
import type { Client } from "../browser/client.ts";
import { Refused } from "../errors.ts";
import { SELECTION } from "../options/clients.ts";
import { type Query, queryOf, topicOf } from "../queries/query.ts";
import type { IndexName, QueryOptions, QueryOptionsOf, RowValue } from "../queries/types.ts";
import { type LiveQuery, RowStore } from "./rows.ts";
import { useSession } from "./session.ts";

const UNSHOWN_MAX = 3;
const UNSTABLE = "the options of useQuery change at each render: round a bound that comes from the clock";

/**
 * Returns the rows of a query, and renders the component again when they change.
 *
 * ```ts
 * const { rows, hasMore, loadMore } = useQuery(troupe, "gig", "byCity", { eq: city, limit: 20 });
 * ```
 *
 * The options need not be memoized, but each new value starts a new query, so round a bound that comes from the clock.
 * The hook is idle without a client, with `null` as the options, or while `eq` is given as `undefined`, `null` or `""`.
 * The rows of a previous client, user or query are never returned.
 */
export function useQuery<Kinds, Kind extends keyof Kinds & string, Name extends IndexName<Kinds[Kind]>>(
  client: Client<Kinds> | null | undefined,
  kind: Kind,
  index: Name,
  ...options: QueryOptionsOf<Kinds[Kind], Name> extends { eq: unknown }
    ? [options: QueryOptionsOf<Kinds[Kind], Name, null | undefined> | null]
    : [options?: QueryOptionsOf<Kinds[Kind], Name, null | undefined> | null]
): LiveQuery<RowValue<Kinds[Kind], Name>>;
export function useQuery(
  client: Client<any> | null | undefined,
  kind: string,
  index: string,
  options: QueryOptions<unknown> | null = {},
): LiveQuery {
  const session = useSession(client);
  const query = wanted(kind, index, options);
  const key = query instanceof Refused ? query.message : query && topicOf(query);
  const last = useRef<{ store: RowStore; shown: LiveQuery }>(undefined);
  const unshown = useRef(0); // consecutive updates whose own render has replaced the query, which would never end
  const store = useMemo(
    () => new RowStore(client, query && unshown.current >= UNSHOWN_MAX ? new TypeError(UNSTABLE) : query),
    [client, session, key],
  );
  const shown = useSyncExternalStore(store.subscribe, store.snapshot, store.serverSnapshot);
  useInsertionEffect(() => {
    if (last.current?.store !== store)
      unshown.current += Number(last.current?.store.snapshot() !== last.current?.shown);
    else if (shown.status !== "connecting") unshown.current = 0;
    last.current = { store, shown };
  });
  return shown;
}

/** Returns the query, if there is one. A wrong value may come from a form, so its error is returned and not thrown. */
function wanted(kind: string, index: string, options: QueryOptions<unknown> | null): Query | Refused | undefined {
  if (options === null || (Object.hasOwn(options, "eq") && (options.eq ?? "") === "")) return undefined;
  try {
    return queryOf(SELECTION, kind, index, options);
  } catch (error) {
    if (error instanceof Refused) return error;
    throw error;
  }
}
