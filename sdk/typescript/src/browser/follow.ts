/**
 * Follows a log, in a page or in Node.js. The watch begins before the first read, so every change is in a reply or in an
 * event. One read is in flight at a time, and events wait for it, so a reply never overwrites a newer event.
 */
import { Refused, Unanswered } from "../errors.ts";
import type { ConnectionStatus, News, Watch } from "../news.ts";
import { allowProxies, Opaque } from "../opaque.ts";
import { checkOptions } from "../options/check.ts";
import { FOLLOW } from "../options/clients.ts";
import { pause } from "./pause.ts";
import { type FollowedEntry, seqOf, Tail } from "./tail.ts";

/** The result of a log's `last`, from a kind in any language. */
export type LogPage<Value> = readonly (
  { readonly seq: number | string; readonly value: Value } | readonly [number, Value]
)[];

/** Calls a method that returns the last entries before `range.before`. An empty page marks the start of the log. */
export type ReadPage<Value> = (range: { before?: number }, options: { signal: AbortSignal }) => Promise<LogPage<Value>>;

/** The options of `follow`. */
export interface FollowOptions {
  /** The number of entries to keep as new ones arrive. `loadOlder` raises it. Default: 1000. */
  limit?: number | undefined;
}

/** An immutable snapshot of a followed log. */
export interface LogSnapshot<Value> {
  /** The newest entries, oldest first. Empty after a failure. */
  readonly entries: readonly FollowedEntry<Value>[];
  /** Whether `loadOlder` may find more. */
  readonly hasOlder: boolean;
  readonly isLoadingOlder: boolean;
  readonly status: ConnectionStatus;
  /** The reason for the status `"failed"`, or for retrying a read. */
  readonly error: Error | undefined;
}

/** A followed log. A loop over it gets the latest snapshot after changes, throws on failure, and closes it on exit. */
export interface FollowedLog<Value> extends AsyncIterable<LogSnapshot<Value>> {
  readonly snapshot: LogSnapshot<Value>;
  /** Calls `listener` after each change. Returns a function that unsubscribes. */
  subscribe(listener: (snapshot: LogSnapshot<Value>) => void): () => void;
  /** Loads one more page. Concurrent calls share it. Errors appear in the snapshot. */
  loadOlder(): Promise<void>;
  /**
   * Loads older entries while a DOM element above them is visible. Returns a function that stops this. The scroll
   * container must keep its distance from the bottom, as with `flex-direction: column-reverse`.
   */
  loadOnScroll(element: { readonly tagName: string }): () => void;
  /** Stops following, and closes the watch. */
  close(): void;
}

export const EMPTY_LOG: LogSnapshot<never> = {
  entries: [],
  hasOlder: false,
  isLoadingOlder: false,
  status: "connecting",
  error: undefined,
};

const RETRY_MS = 1000;
const QUEUED_MAX = 1000;
const TRANSIENT = new Set(["UNAVAILABLE", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED", "ABORTED", "UNKNOWN"]);

/**
 * Keeps the newest entries of a log current, without gaps or duplicates, and loads older ones on demand.
 *
 * ```ts
 * const messages = follow(troupe.watch("chat:7"), (range) => chat.page(range));
 * for await (const { entries } of messages) show(entries);
 * ```
 *
 * Pass a new watch of the browser or Node.js client, without `hear`. The entity publishes these events:
 *
 * - `{ seq, value }` after `push` or `set`.
 * - `{ seq }` to have the entry read: after `delete`, or for a large or private value.
 * - `{ trimmed: before }` after `trim(before)`. Use the log's `next` after `clear`, and when deleting the entity.
 */
export function follow<Value = any>(
  watch: Watch,
  page: ReadPage<Value>,
  options: FollowOptions = {},
): FollowedLog<Value> {
  checkOptions(FOLLOW, options);
  return new Follower(watch, page, options);
}

export class Follower<Value> extends Opaque implements FollowedLog<Value> {
  static {
    allowProxies(this);
  }

  readonly #watch: Watch;
  readonly #page: ReadPage<Value>;
  readonly #tail: Tail<Value>;
  readonly #closing = new AbortController();
  readonly #listeners = new Set<(snapshot: LogSnapshot<Value>) => void>();
  #snapshot: LogSnapshot<Value> = EMPTY_LOG;
  #queued: (() => void)[] = [];
  #wantOlder: (() => void)[] = [];
  #isBusy = true; // reading, or waiting for the watch to begin
  #isConnected = true;
  #readError: Error | undefined;

  constructor(watch: Watch, page: ReadPage<Value>, { limit = 1000 }: FollowOptions) {
    super("FollowedLog");
    if (!(limit >= 1)) {
      watch.close();
      throw new RangeError(`follow: the limit must be at least 1, not ${limit}`);
    }
    this.#watch = watch;
    this.#page = page;
    this.#tail = new Tail(limit);
    void this.#listen();
    watch.begun().then(
      () => this.#work(),
      (error: unknown) => this.#fail(error),
    );
  }

  get snapshot(): LogSnapshot<Value> {
    return this.#snapshot;
  }

  subscribe(listener: (snapshot: LogSnapshot<Value>) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  async *[Symbol.asyncIterator](): AsyncIterator<LogSnapshot<Value>> {
    let wake = () => {};
    let seen: LogSnapshot<Value> = EMPTY_LOG;
    this.subscribe(() => wake());
    try {
      while (!this.#isClosed) {
        if (seen === this.#snapshot) await new Promise<void>((resolve) => (wake = resolve));
        else yield (seen = this.#snapshot);
      }
      if (this.#snapshot.error) throw this.#snapshot.error;
    } finally {
      this.close();
    }
  }

  loadOlder(): Promise<void> {
    if (this.#isClosed || (this.#tail.isLoaded && !this.#tail.hasOlder)) return Promise.resolve();
    return new Promise((resolve) => {
      this.#wantOlder.push(resolve);
      if (this.#isBusy) this.#publish();
      else void this.#work();
    });
  }

  loadOnScroll(element: { readonly tagName: string }): () => void {
    // Scroll anchoring would keep the element in view as entries appear below it, and the whole log would load.
    (element as HTMLElement).style.overflowAnchor = "none";
    const observer = new IntersectionObserver((changes) => {
      if (changes.at(-1)?.isIntersecting) void this.loadOlder();
    });
    // Observing again reports the visibility after the next layout, so pages load until they fill the viewport.
    const observe = ({ hasOlder, isLoadingOlder }: LogSnapshot<Value>) => {
      if (hasOlder && !isLoadingOlder) observer.observe(element as Element);
      else observer.disconnect();
    };
    const unsubscribe = this.subscribe(observe);
    observe(this.#snapshot);
    return () => {
      unsubscribe();
      observer.disconnect();
    };
  }

  /** Includes the state of the watch's connection in the status. */
  connected(isConnected: boolean): void {
    this.#isConnected = isConnected;
    this.#publish();
  }

  close(): void {
    this.#end({ ...EMPTY_LOG, status: "idle" });
  }

  get #isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  async #listen(): Promise<void> {
    try {
      for await (const news of this.#watch) if (!news.task) this.#hear(news);
      this.close();
    } catch (error) {
      this.#fail(error);
    }
  }

  #hear({ event, missed }: News): void {
    if (missed !== 0 || event === undefined || this.#queued.length >= QUEUED_MAX)
      this.#queued = [() => this.#tail.apply(0, undefined)]; // any entry may have changed
    const [seq, trimmed] = [seqOf(event?.seq), seqOf(event?.trimmed)];
    if (seq !== undefined) this.#queued.push(() => this.#tail.apply(seq, event.value));
    if (trimmed !== undefined) this.#queued.push(() => this.#tail.trim(trimmed));
    if (!this.#isBusy) void this.#work();
  }

  /** Applies events and reads pages until nothing is left to do. */
  async #work(): Promise<void> {
    this.#isBusy = true;
    while (!this.#isClosed) {
      for (const apply of this.#queued.splice(0)) apply();
      this.#publish();
      if (!this.#tail.isStale && this.#wantOlder.length === 0) break;
      try {
        await this.#load();
        this.#readError = undefined;
      } catch (error) {
        if (error instanceof Unanswered || (error instanceof Refused && TRANSIENT.has(error.status)))
          this.#readError = error;
        else this.#fail(error);
        this.#publish();
        await pause(RETRY_MS * (0.5 + Math.random()), this.#closing.signal);
      }
    }
    this.#isBusy = false;
  }

  async #load(): Promise<void> {
    const read = (before: number | undefined) => this.#read(before);
    if (this.#tail.isStale) await this.#tail.refresh(read);
    if (this.#wantOlder.length === 0) return;
    await this.#tail.extend(read);
    for (const resolve of this.#wantOlder.splice(0)) resolve();
    this.#publish();
  }

  async #read(before: number | undefined): Promise<FollowedEntry<Value>[]> {
    const { signal } = this.#closing;
    signal.throwIfAborted();
    try {
      return entriesOf(await this.#page(before === undefined ? {} : { before }, { signal }), before);
    } catch (error) {
      if (error instanceof Refused && error.status === "NOT_FOUND") return [];
      throw error;
    }
  }

  #publish(): void {
    if (this.#isClosed) return;
    const { entries, hasOlder, isLoaded } = this.#tail;
    const next: LogSnapshot<Value> = {
      entries: entries.length > 0 ? entries : EMPTY_LOG.entries,
      hasOlder,
      isLoadingOlder: this.#wantOlder.length > 0,
      status: this.#readError || !this.#isConnected ? "reconnecting" : isLoaded ? "live" : "connecting",
      error: this.#readError,
    };
    const names = Object.keys(next) as (keyof typeof next)[];
    if (names.some((name) => next[name] !== this.#snapshot[name])) this.#show(next);
  }

  /** Calls each listener in its own microtask, so that one that throws cannot stop the follower. */
  #show(snapshot: LogSnapshot<Value>): void {
    this.#snapshot = snapshot;
    for (const listener of this.#listeners) queueMicrotask(() => this.#listeners.has(listener) && listener(snapshot));
  }

  /** Ends with an error, and drops the entries, which the user may no longer be allowed to see. */
  #fail(error: unknown): void {
    this.#end({ ...EMPTY_LOG, status: "failed", error: error instanceof Error ? error : new Error(String(error)) });
  }

  #end(last: LogSnapshot<Value>): void {
    if (this.#isClosed) return;
    this.#closing.abort();
    this.#watch.close();
    this.#show(last);
    for (const resolve of this.#wantOlder.splice(0)) resolve();
  }
}

/** Validates a page. A method that ignores the range would otherwise cause duplicates or endless reads. */
function entriesOf<Value>(page: unknown, before = Infinity): FollowedEntry<Value>[] {
  const invalid = (problem: string) =>
    new TypeError(`follow: ${problem}; the method must return the log's last(n, range)`);
  if (!Array.isArray(page)) throw invalid("the page is not an array");
  let previous = 0;
  return page.map((entry) => {
    const [given, value] = Array.isArray(entry) ? entry : [entry?.seq, entry?.value];
    const seq = seqOf(given);
    if (seq === undefined) throw invalid("an entry has no seq");
    if (seq <= previous) throw invalid("the page is not in ascending order");
    if (seq >= before) throw invalid(`the page before ${before} contains entry ${seq}`);
    previous = seq;
    return { seq, value: value as Value };
  });
}
