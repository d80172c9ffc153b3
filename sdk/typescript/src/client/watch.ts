/** Watches a topic for a loop. */
import type { Refused } from "../errors.ts";
import type { News, WatchOptions } from "../news.ts";
import { allowProxies } from "../opaque.ts";
import { Outputs, type ReadOutput } from "../outputs.ts";
import { isQueryTopic } from "../queries/query.ts";
import { Reading } from "../reading.ts";
import { read } from "../values.ts";
import type { WatchQueryOptions } from "./options.ts";
import type { Published, TopicNews } from "./polls.ts";
import { Queue } from "./queue.ts";
import type { Watcher, Watching } from "./watching.ts";

/** So many news that nobody has read are enough. */
export const unread = { max: 1000 };

/** Hears of a topic, and hands it to whoever reads. */
export class TopicWatch extends Reading {
  static {
    allowProxies(this);
  }

  #watching: Watching;
  #watcher: Watcher;
  #outputs: Outputs;
  #heard = new Queue<News>();
  #begun: { promise: Promise<void>; resolve: () => void; reject: (why: Refused) => void };
  #hold: NodeJS.Timeout | undefined;
  #forget = () => {};

  /** Begins to watch. `Client.watch` does this. */
  constructor(
    watching: Watching,
    topic: string,
    user: string,
    options: WatchOptions & WatchQueryOptions,
    readOutput: ReadOutput,
  ) {
    super(topic);
    const { after = "", latest = false, signal } = options;
    this.#outputs = new Outputs(topic, options, {
      read: readOutput,
      deliver: (news) => this.#put(news),
      fail: (why) => watching.remove(this.#watcher, why),
    });
    const heard = this.#heard;
    this.#watching = watching;
    this.#watcher = {
      topic,
      user,
      latest,
      token: after,
      viewToken: options.views ? "" : undefined,
      get isFull() {
        return heard.length >= unread.max;
      },
      hear: (news) => (news.waiting ? queueMicrotask(() => options.onWaiting?.(news.waiting!)) : this.#hear(news)),
      end: (why) => this.#end(why),
    };
    let [resolve, reject] = [() => {}, (_: Refused) => {}];
    const promise = new Promise<void>((...settle) => ([resolve, reject] = settle));
    promise.catch(() => {}); // readers hear of it by the news as well
    this.#begun = { promise, resolve, reject };
    if (after) resolve();
    watching.add(this.#watcher);
    if (signal?.aborted) this.close();
    if (after) this.#outputs.refresh();
    const leave = () => this.close();
    signal?.addEventListener("abort", leave, { once: true });
    this.#forget = () => signal?.removeEventListener("abort", leave);
  }

  async begun(): Promise<this> {
    this.#holdProcess(true);
    await this.#begun.promise.finally(() => this.#holdProcess(this.isWaiting));
    return this;
  }

  override next(): Promise<IteratorResult<News, undefined>> {
    const news = super.next();
    if (this.isWaiting) this.#holdProcess(true);
    return news;
  }

  protected override take(): News | undefined {
    const news = this.#heard.shift();
    if (news && this.#heard.length === Math.floor(unread.max / 2)) this.#watching.goOn(this.#watcher);
    return news;
  }

  close(): void {
    this.#watching.remove(this.#watcher);
  }

  #hear(of: TopicNews): void {
    const begins = !this.#watcher.token;
    let missed = of.missed || (of.resync && !begins ? -1 : 0);
    if (begins) this.#begun.resolve();
    const { topic, token } = of;
    if (begins) this.#outputs.refresh(token);
    // With events, the latest one is what was wanted.
    if (of.resync && of.events.length === 0 && (!begins || of.view))
      this.#outputs.hear(
        of.view ? newsOf({ topic, token, missed: begins ? 0 : missed }, "now", of.view) : { topic, token, missed },
      );
    for (const event of of.events) {
      this.#outputs.hear(newsOf({ topic, token: event.token, missed }, "event", event));
      missed = 0;
    }
    if (!of.viewChanged) return;
    const change = { topic, token, missed: 0 };
    this.#outputs.hear(of.view ? newsOf(change, "now", of.view) : { ...change, now: null });
  }

  #put(news: News): void {
    if (news.now && isQueryTopic(news.topic)) while (this.take()); // the page replaces unread ones
    if (this.give(news)) this.#holdProcess(this.isWaiting);
    else this.#heard.push(news);
  }

  #end(why: Refused | undefined): void {
    this.#forget();
    this.#outputs.close();
    if (why) this.#begun.reject(why);
    else this.#begun.resolve();
    this.finish(why);
    this.#holdProcess(false);
  }

  /** Keeps the process alive while somebody waits, for which nothing else does. */
  #holdProcess(holds: boolean): void {
    if (holds) this.#hold ??= setInterval(() => {}, 2 ** 30);
    else {
      clearInterval(this.#hold);
      this.#hold = undefined;
    }
  }
}

/** Returns the update with its event or view, or a gap if that cannot be read. */
function newsOf(news: News, member: "event" | "now", published: Published): News {
  try {
    return { ...news, [member]: valueOf(published) };
  } catch {
    return { ...news, missed: -1 };
  }
}

/** Returns the value of an event. If the node does not know its type, it is text or bytes. */
function valueOf({ json, payload }: Published): unknown {
  if (json) return read(json);
  const text = payload.toString();
  return Buffer.from(text).equals(payload) ? text : new Uint8Array(payload);
}
