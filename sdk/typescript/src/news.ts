/// <reference lib="esnext.disposable" preserve="true" />
/** News of topics, for programs and for pages. */

/** The live output of a task. A task appears when it first emits. */
export interface TaskOutput<Item = any> {
  readonly name: string;
  readonly label: string;
  /** Identifies the task across its attempts. */
  readonly key: string;
  readonly attempt: number;
  /** All items so far. A retry cuts them back to the last checkpoint. */
  readonly output: readonly Item[];
  /** The index of the first item that is new in this update. */
  readonly from: number;
  /** Set in the last update. `"unknown"` means that the task ended during a gap. */
  readonly ended?: "ok" | "failed" | "cancelled" | "unknown";
}

/** An update from a topic: an event, the current view, or a task's output. */
export interface News {
  readonly topic: string;
  /** A resume token. Pass it to `watch` as `after` to resume here, even days later. */
  readonly token: string;
  /** The published value. Undefined if the update carries `now` or `task`. */
  readonly event?: any;
  /** The entity's view, sent at the start, after a gap, and with `views` after a change. Replaces all earlier updates. */
  readonly now?: any;
  /** A task's output, with the option `tasks`. If `missed` is -1, its last items may be missing. */
  readonly task?: TaskOutput;
  /** The number of events missed before this update, or -1 if unknown. */
  readonly missed: number;
}

/**
 * The state of a subscription.
 *
 * - `"idle"`: there is no client or no id, or the client was closed.
 * - `"connecting"`: the subscription is starting.
 * - `"live"`: the data follows the entity.
 * - `"reconnecting"`: the data may be out of date. The client keeps trying.
 * - `"failed"`: the subscription has ended with an error, such as `PERMISSION_DENIED`.
 */
export type ConnectionStatus = "idle" | "connecting" | "live" | "reconnecting" | "failed";

/** Watch options. */
export interface WatchOptions {
  /** The token of the update after which to resume. */
  after?: string;
  /** When several events arrive together, delivers only the last one. */
  latest?: boolean;
  /** Also delivers the output of the entity's tasks, starting with the output so far. */
  tasks?: boolean;
  /** Also delivers `now` whenever the entity's view changes, and `now: null` when it disappears. */
  views?: boolean;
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
