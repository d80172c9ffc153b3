/**
 * Keeps a copy of an entity's view current. A reducer applies each event. Without one, the node pushes changed views.
 * The view is read after a gap, and after events that cannot be applied to it. One read is in flight at a time, so
 * replies cannot overtake each other and a burst of events costs few requests.
 */
import type { Client } from "../browser/client.ts";
import { pause } from "../browser/pause.ts";
import { ON_PUSHED, type Pushed } from "../browser/topic.ts";
import { Refused } from "../errors.ts";
import type { ConnectionStatus, News, TaskOutput } from "../news.ts";

/** An immutable snapshot. It has no `view` property until the view is known. */
export interface Snapshot {
  readonly status: ConnectionStatus;
  readonly view?: unknown;
  readonly tasks?: readonly TaskOutput[];
  readonly error?: Error;
}

export const IDLE: Snapshot = { status: "idle" };
export const CONNECTING: Snapshot = { status: "connecting" };

/** Returns the view after an event. */
export type Reducer = (view: any, event: any) => unknown;

const RETRY_MS = 1000;
/** A pushed view follows its events within this time, if it has changed. */
const PUSH_MS = 250;
/** The refusals of a read that another attempt would not cure. */
const FINAL = new Set(["UNAUTHENTICATED", "PERMISSION_DENIED", "INVALID_ARGUMENT", "UNIMPLEMENTED"]);

/** One subscription, from its start until it is closed or fails. */
export class LiveView {
  snapshot = CONNECTING;
  readonly #client: Client<any>;
  readonly #entity: string;
  readonly #reduce: Reducer | undefined;
  readonly #notify: () => void;
  readonly #watching = new AbortController();
  #reading: AbortController | undefined;
  #known: { view: unknown } | undefined;
  #tasks: readonly TaskOutput[] | undefined;
  #reads = 0; // the number of the latest read
  readonly #ended = new Map<string, number>(); // by key: the read that will show the task's outcome
  #isConnected: boolean | undefined;
  #isPushed = false;
  #isReadFailing = false;
  #isStale = false; // an event has arrived since the latest read began
  #isFromWatch = false; // a view from a read may already include later events, so it cannot be reduced

  constructor(
    client: Client<any>,
    kind: string,
    id: string,
    reduce: Reducer | undefined,
    tasks: boolean,
    notify: () => void,
  ) {
    this.#client = client;
    this.#entity = `${kind}/${id}`;
    this.#reduce = reduce;
    this.#notify = notify;
    const watch = client.watch(`${kind}:${id}`, {
      tasks,
      ...(!reduce && { views: true, [ON_PUSHED]: (pushed: Pushed) => this.#takePushed(pushed) }),
      signal: this.#watching.signal,
      hear: (news) => this.#hear(news),
      refused: (why) => this.#end(why),
      connected: (isConnected) => {
        this.#isConnected = isConnected;
        this.#publish();
      },
    });
    const end = () => this.#end();
    watch.next().then(end, end); // with `hear`, this settles only when the watch ends
  }

  get hasFailed(): boolean {
    return this.#watching.signal.aborted && this.snapshot.status === "failed";
  }

  close(): void {
    this.#watching.abort();
    this.#cancelRead();
  }

  #takePushed(pushed: Pushed): void {
    this.#isPushed = pushed !== undefined;
    if (!pushed) return;
    this.#cancelRead();
    this.#removeEnded(Infinity);
    this.#known = pushed;
    this.#publish();
  }

  #hear(news: News): void {
    if (this.#isPushed && !news.task) return;
    if (news.task) {
      this.#hearTask(news.task);
    } else if (!("event" in news)) {
      this.#cancelRead();
      this.#removeEnded(Infinity);
      this.#isFromWatch = "now" in news;
      this.#known = { view: news.now };
      if (!this.#isFromWatch) this.#readAgain(); // an unreadable event leaves a gap without a view
    } else if (this.#reduce && this.#isFromWatch) {
      try {
        this.#known = { view: this.#reduce(this.#known?.view, news.event) };
      } catch (error) {
        this.#end(error instanceof Error ? error : new Error(String(error)));
      }
    } else if (this.#isConnected === undefined) {
      // A watch that joins a running stream first gets an old view and the events since. Do not show that view.
      this.#known = undefined;
      this.#readAgain();
    } else if (this.#reduce) {
      this.#readAgain();
    }
    this.#publish();
  }

  #readAgain(): void {
    this.#isStale = true;
    if (!this.#reading) void this.#refresh();
  }

  /** Keeps an ended task until the view has its outcome, so that a streamed answer does not flicker. */
  #hearTask(task: TaskOutput): void {
    const tasks = this.#tasks ?? [];
    if (task.ended) {
      this.#ended.set(task.key, this.#reads + Number(this.#isStale));
      if (this.#isPushed) setTimeout(() => this.#expireEnded(), PUSH_MS);
      else if (!this.#reading) this.#removeEnded(Infinity);
    } else {
      const isKnown = tasks.some(({ key }) => key === task.key);
      this.#ended.delete(task.key);
      this.#tasks = isKnown ? tasks.map((old) => (old.key === task.key ? task : old)) : [...tasks, task];
    }
  }

  #expireEnded(): void {
    if (!this.#reading) this.#removeEnded(Infinity);
    this.#publish();
  }

  #removeEnded(completedRead: number): void {
    for (const [key, read] of this.#ended) {
      if (read > completedRead) continue;
      this.#ended.delete(key);
      this.#tasks = this.#tasks?.filter((task) => task.key !== key);
    }
  }

  async #refresh(): Promise<void> {
    const { signal } = (this.#reading = new AbortController());
    while (this.#isStale || this.#isReadFailing) {
      this.#isStale = false;
      this.#reads++;
      const known = await this.#read(signal);
      if (signal.aborted) return;
      this.#known = known ?? this.#known;
      this.#isReadFailing = !known;
      if (known) this.#removeEnded(this.#reads);
      this.#publish();
      if (!known) await pause(RETRY_MS * (1 + Math.random()), signal);
      if (signal.aborted) return;
    }
    this.#reading = undefined;
  }

  /** Reads the view. Returns undefined if that fails. */
  async #read(signal: AbortSignal): Promise<{ view: unknown } | undefined> {
    try {
      return { view: await this.#client.view(this.#entity, { signal }) };
    } catch (error) {
      if (signal.aborted || !(error instanceof Refused)) return undefined;
      if (FINAL.has(error.status)) this.#end(error);
      return error.status === "NOT_FOUND" ? { view: undefined } : undefined;
    }
  }

  #cancelRead(): void {
    this.#reading?.abort();
    this.#reading = undefined;
    this.#isReadFailing = false;
  }

  get #status(): ConnectionStatus {
    if (this.#isConnected === false || this.#isReadFailing) return "reconnecting";
    return this.#isConnected && (this.#known || !this.#reading) ? "live" : "connecting";
  }

  #publish(): void {
    if (this.#watching.signal.aborted) return;
    const next: Snapshot = { status: this.#status, ...this.#known, ...(this.#tasks && { tasks: this.#tasks }) };
    const { status, view, tasks } = this.snapshot;
    if (status === "failed" && next.status !== "live") return; // a previous attempt's error stays until this one works
    if (next.status === status && next.tasks === tasks && next.view === view && view !== undefined) return;
    this.snapshot = next;
    this.#notify();
  }

  /** Ends the subscription and drops the view, which the user may no longer be allowed to see. */
  #end(error?: Error): void {
    if (this.#watching.signal.aborted) return;
    this.close();
    this.snapshot = error ? { status: "failed", view: undefined, error } : { status: "idle", view: undefined };
    this.#notify();
  }
}
