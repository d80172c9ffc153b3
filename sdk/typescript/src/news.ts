/// <reference lib="esnext.disposable" preserve="true" />
/** News of topics, for programs and for pages. */

/** An update from a topic: either an event or the current view. */
export interface News {
  readonly topic: string;
  /** A resume token. Pass it to `watch` as `after` to resume here, even days later. */
  readonly token: string;
  /** The published value. Undefined if the update carries `now`. */
  readonly event?: any;
  /** The entity's view, sent at the start and after a gap. Replaces all earlier updates. */
  readonly now?: any;
  /** The number of events missed before this update, or -1 if unknown. */
  readonly missed: number;
}

/** Watch options. */
export interface WatchOptions {
  /** The token of the update after which to resume. */
  after?: string;
  /** When several events arrive together, delivers only the last one. */
  latest?: boolean;
  /** Closes the watch when aborted. */
  signal?: AbortSignal;
}

/**
 * An iterator over a topic's updates. Ends when the watch or its client is closed, or when the loop exits.
 *
 * ```ts
 * for await (const { event } of troupe.watch("chat:lobby")) console.log(event);
 * ```
 */
export interface Watch extends AsyncIterableIterator<News, undefined> {
  /** Resolves when the subscription is established. Rejects with `Refused` if access to the topic is denied. */
  begun(): Promise<this>;
  /** Waits for the next update. */
  next(): Promise<IteratorResult<News, undefined>>;
  /** Closes the watch and ends any pending `next` call. */
  close(): void;
  /** Closes the watch when a loop over it exits. */
  return(): Promise<IteratorResult<News, undefined>>;
  /** Closes the watch: `await using watch = troupe.watch("chat:lobby")`. */
  [Symbol.asyncDispose](): Promise<void>;
}
