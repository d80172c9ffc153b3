/**
 * Turns the `$task` events of a watch into the whole output of each task, or hides them.
 *
 * Events carry only new items. The earlier ones are read from `$output`, after subscribing and after a gap. Its reply can
 * be older or newer than the events around it, so both are merged by the same rules, and neither waits for the other.
 * A read names the tasks whose end this watch still needs, and the node includes those that have ended recently.
 */
import { Refused } from "./errors.ts";
import type { News, TaskOutput, WatchOptions } from "./news.ts";

/** A `$task` event, or an element of the reply of `$output`. */
export type Update = Omit<TaskOutput, "output"> & { items: unknown[] };

/** Calls an entity's `$output`. */
export type ReadOutput = (
  entity: string,
  request: { keys: string[] },
  signal: AbortSignal,
) => Promise<{ tasks: Update[] }>;

/** The watch, as this module uses it. */
interface Owner {
  read: ReadOutput;
  deliver(news: News): void;
  fail(why: Refused): void;
}

const RETRY_MS = 1000;
const REMEMBERED_MAX = 256; // ended tasks, and events that wait for a read
const FINAL = new Set(["UNAUTHENTICATED", "PERMISSION_DENIED", "INVALID_ARGUMENT", "UNIMPLEMENTED"]);

export class Outputs {
  readonly #topic: string;
  readonly #options: WatchOptions;
  readonly #owner: Owner;
  readonly #running = new Map<string, TaskOutput>(); // by key
  readonly #ended = new Map<string, number>(); // the last attempt, by key
  #early: Update[] = []; // events that follow a gap
  #token: string;
  #missed = 0; // reported by hidden events
  #reading: AbortController | undefined;
  #retry: ReturnType<typeof setTimeout> | undefined;
  #isStale = false; // a gap has appeared since the current read began
  #gaps = 0; // the number of gaps so far
  #gapsRead = 0; // the number of gaps before the last successful read
  #isClosed = false;

  constructor(topic: string, options: WatchOptions, owner: Owner) {
    this.#topic = topic;
    this.#options = options;
    this.#owner = owner;
    this.#token = options.after ?? "";
  }

  /** Handles the topic's next update. */
  hear(news: News): void {
    const found = news.event?.$task as Update | undefined;
    // The node's events have no other member. An application can publish `$task` behind another one.
    const update = found && Object.keys(news.event).length === 1 ? found : undefined;
    const missed = news.missed < 0 || this.#missed < 0 ? -1 : news.missed + this.#missed;
    this.#token = news.token;
    this.#missed = 0;
    if (typeof update?.key !== "string" || !Array.isArray(update.items)) {
      this.#owner.deliver(missed === news.missed ? news : { ...news, missed });
    } else {
      if (this.#options.latest) this.#missed = missed;
      else if (missed !== 0) this.#owner.deliver({ topic: news.topic, token: news.token, missed });
      if (this.#options.tasks) this.#mergeOrRead(update);
    }
    if (news.missed === 0) return;
    this.#gaps++;
    this.refresh();
  }

  /** Reads the output so far. Call this once the subscription is established. */
  refresh(token = this.#token): void {
    if (!this.#options.tasks || this.#isClosed || !/^[a-z]\w*:./s.test(this.#topic)) return;
    this.#token = token;
    this.#isStale = true;
    if (!this.#reading) void this.#read();
  }

  close(): void {
    this.#isClosed = true;
    this.#reading?.abort();
    clearTimeout(this.#retry);
  }

  #mergeOrRead(update: Update): void {
    if (this.#merge(update)) return;
    if (this.#early.push(update) > REMEMBERED_MAX) this.#early.shift();
    if (!this.#reading) this.refresh();
  }

  /** Applies an update. Returns false if items before it are missing. */
  #merge({ items, ...update }: Update): boolean {
    const { key, attempt, from, ended } = update;
    const known = this.#running.get(key);
    if (attempt < (known?.attempt ?? 0) || attempt <= (this.#ended.get(key) ?? -1)) return true;
    const isSame = attempt === known?.attempt;
    // `from` is the checkpoint only in an attempt's first event, which has no items.
    const isRestart = attempt - 1 === known?.attempt && items.length === 0 && !ended;
    const have = known !== undefined && (isSame || isRestart) ? known.output : [];
    if (from > have.length) return false;
    const kept = isSame ? have : have.slice(0, from);
    const added = items.slice(kept.length - from);
    if (!isSame || ended || added.length > 0) this.#show({ ...update, from: kept.length, output: [...kept, ...added] });
    return true;
  }

  /** Ends a task whose missing items no read can supply. */
  #endIncomplete({ name, label, key, attempt, ended = "unknown" }: Omit<Update, "items">): void {
    const known = this.#running.get(key);
    const output = attempt === known?.attempt ? known.output : [];
    this.#show({ name, label, key, attempt, ended, from: output.length, output }, -1);
  }

  #show(task: TaskOutput, missed = 0): void {
    if (task.ended) {
      this.#running.delete(task.key);
      this.#ended.set(task.key, task.attempt);
      if (this.#ended.size > REMEMBERED_MAX) this.#ended.delete(this.#ended.keys().next().value!);
    } else {
      this.#running.set(task.key, task);
    }
    if (!this.#isClosed) this.#owner.deliver({ topic: this.#topic, token: this.#token, task, missed });
  }

  async #read(): Promise<void> {
    const { signal } = (this.#reading = new AbortController());
    // Without a gap, the events bring a task's end, however late. A task that appears later can be newer than the reply.
    const gaps = this.#gaps;
    const known = gaps > this.#gapsRead ? [...this.#running.keys()] : [];
    const covered = new Set(this.#early);
    const keys = [...new Set([...known, ...this.#early.map(({ key }) => key)])];
    let listed: Update[] = [];
    this.#isStale = false;
    try {
      listed = (await this.#owner.read(this.#topic.replace(":", "/"), { keys }, signal)).tasks;
    } catch (error) {
      if (!(error instanceof Refused && error.status === "NOT_FOUND")) {
        this.#readFailed(error);
        return;
      }
    }
    this.#reading = undefined;
    this.#gapsRead = gaps;
    for (const update of listed) this.#merge(update);
    const isGone = (key: string) => keys.includes(key) && !listed.some((update) => update.key === key);
    for (const update of this.#early.splice(0)) {
      if (this.#merge(update)) continue;
      if (update.ended && isGone(update.key)) this.#endIncomplete(update);
      else if (!covered.has(update)) this.#early.push(update);
    }
    for (const key of known) {
      const task = this.#running.get(key);
      if (task && isGone(key)) this.#endIncomplete(task);
    }
    if (this.#isStale || this.#early.length > 0) this.refresh();
  }

  /** Retries the read. A refusal ends the watch only if items are missing: an ACL may allow the topic, but not `$output`. */
  #readFailed(error: unknown): void {
    if (this.#isClosed) return;
    if (!(error instanceof Refused && FINAL.has(error.status)))
      this.#retry = setTimeout(() => void this.#read(), RETRY_MS * (0.5 + Math.random()));
    else if (this.#early.length > 0) this.#owner.fail(error);
    else this.#reading = undefined;
  }
}
