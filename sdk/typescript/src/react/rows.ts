/**
 * The store of `useQuery`. To load more, it watches the same query with a higher limit, so all rows come from one
 * snapshot and a row that moves never appears twice. The old rows stay until the longer page arrives.
 */
import type { Client } from "../browser/client.ts";
import type { ConnectionStatus } from "../news.ts";
import { PAGE_ROWS, PAGE_ROWS_MAX, type Query, topicOf } from "../queries/query.ts";
import type { Page, Row } from "../queries/types.ts";

/** The result of `useQuery`. */
export interface LiveQuery<Value = any> {
  /** The rows. Empty until the first page arrives, and after a failure. */
  readonly rows: readonly Row<Value>[];
  /** Whether `loadMore` can add rows. */
  readonly hasMore: boolean;
  /** Adds up to `limit` further rows. Does nothing unless `hasMore` is true, or while `isLoadingMore` is. */
  readonly loadMore: () => void;
  readonly isLoadingMore: boolean;
  /**
   * The cursor after the last row, or `null` if no row follows. A list ends at 1000 rows or 1 MiB. `hasMore` is then
   * false, and passing this cursor as `after` starts the following list.
   */
  readonly next: string | null;
  /** Whether rows may be missing because the index is still being built. Needs the option `partial`. */
  readonly partial: boolean;
  /** Whether some rows may have been computed by another version of the index. */
  readonly stale: boolean;
  readonly status: ConnectionStatus;
  /** The reason for the status `"failed"`. */
  readonly error: Error | undefined;
  /** Subscribes again after a failure. */
  readonly retry: () => void;
}

const EMPTY = { rows: [], hasMore: false, isLoadingMore: false, next: null, partial: false, stale: false };

/** One component's list. Only `subscribe` starts the watch, because React may discard a render or run it on a server. */
export class RowStore {
  readonly #source: { client: Client<any>; query: Query } | undefined;
  readonly #step: number;
  readonly #initial: LiveQuery;
  #snapshot: LiveQuery;
  #limit: number;
  #listener: (() => void) | undefined;
  #watching: AbortController | undefined;

  /** Without a client or a query, the store is idle. An error instead of the query makes it fail. */
  constructor(client: Client<any> | null | undefined, query: Query | Error | undefined) {
    const error = query instanceof Error ? query : undefined;
    if (client && query && !(query instanceof Error)) this.#source = { client, query };
    this.#limit = this.#step = this.#source?.query.request.limit ?? PAGE_ROWS;
    this.#snapshot = this.#initial = {
      ...EMPTY,
      status: this.#source ? "connecting" : error ? "failed" : "idle",
      error,
      loadMore: () => this.#loadMore(),
      retry: () => this.#retry(),
    };
  }

  readonly snapshot = (): LiveQuery => this.#snapshot;
  readonly serverSnapshot = (): LiveQuery => this.#initial;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listener = listener;
    this.#watch();
    return () => {
      this.#watching?.abort();
      this.#listener = undefined;
      this.#snapshot = this.#initial; // a revocation would go unnoticed from now on
    };
  };

  #loadMore(): void {
    if (!this.#snapshot.hasMore || this.#snapshot.isLoadingMore) return;
    this.#limit = Math.min(this.#limit + this.#step, PAGE_ROWS_MAX);
    this.#watch();
    this.#update({ isLoadingMore: true });
  }

  #retry(): void {
    if (this.#snapshot.status !== "failed") return;
    this.#watch();
    this.#update(this.#initial);
  }

  #watch(): void {
    if (!this.#source) return;
    const { client, query } = this.#source;
    this.#watching?.abort();
    const { signal } = (this.#watching = new AbortController());
    let [hasPage, isLost] = [false, false];
    const status = () => (isLost ? "reconnecting" : hasPage ? "live" : this.#snapshot.status);
    const watch = client.watch(topicOf({ ...query, request: { ...query.request, limit: this.#limit } }), {
      views: true,
      signal,
      hear: ({ now }) => {
        hasPage = Boolean(now);
        this.#update(now ? { ...this.#shown(now as Page), status: status() } : { status: "reconnecting" });
      },
      connected: (isConnected) => {
        isLost = !isConnected;
        if (status() !== this.#snapshot.status) this.#update({ status: status() });
      },
      refused: (why) => this.#end(why),
    });
    const end = () => signal.aborted || this.#end();
    watch.next().then(end, end); // with `hear`, this settles only when the watch ends
  }

  #shown({ rows, next, partial, stale }: Page): Partial<LiveQuery> {
    const hasMore = next !== null && rows.length === this.#limit && this.#limit < PAGE_ROWS_MAX;
    return { rows, next, hasMore, isLoadingMore: false, partial: partial === true, stale: stale === true };
  }

  /** Drops the rows, which the user may no longer be allowed to see. */
  #end(error?: Error): void {
    this.#watching?.abort();
    this.#update({ ...EMPTY, status: error ? "failed" : "idle", error });
  }

  #update(change: Partial<LiveQuery>): void {
    this.#snapshot = { ...this.#snapshot, ...change };
    this.#listener?.();
  }
}
