/** A watch, as pages have it. */
import type { Refused } from "../errors.ts";
import type { News, WatchOptions } from "../news.ts";
import { allowProxies } from "../opaque.ts";
import { Outputs, type ReadOutput } from "../outputs.ts";
import { isQueryTopic } from "../queries/query.ts";
import { Reading } from "../reading.ts";
import { ON_PUSHED, type Watcher } from "./topic.ts";
import type { Watching } from "./watching.ts";

/** Watch options for the browser client, including callbacks to use instead of a loop. */
export interface PageWatchOptions extends WatchOptions {
  /** Called for each update, in order. */
  hear?: (news: News) => void;
  /**
   * Called with `true` when the subscription is established and `false` when the connection is lost. The client then
   * reconnects, and delivers the missed events or reports a gap.
   */
  connected?: (is: boolean) => void;
  /** Called if access to the topic is denied or revoked. */
  refused?: (why: Refused) => void;
}

/** So many news that no loop has read are enough. */
const UNREAD_MAX = 1000;

/** Reports an error as uncaught, without interrupting the caller. */
function report(error: unknown): void {
  if ("reportError" in globalThis) reportError(error);
  else console.error(error);
}

/** News of a topic, for a loop or for functions. */
export class PageWatch extends Reading {
  static {
    allowProxies(this);
  }

  readonly #options: PageWatchOptions;
  readonly #outputs: Outputs;
  readonly #begun: Promise<void>;
  #begin: (why?: Refused) => void = () => {};
  #stop = () => {};
  readonly #leave = () => this.close();
  #isConnected: boolean | undefined;
  #heard: News[] = []; // news that no loop has read yet
  #dropped = 0;

  /** Begins to watch. `Client.watch` does this. */
  constructor(watching: Watching, topic: string, options: PageWatchOptions, read: ReadOutput) {
    super(topic);
    this.#options = options;
    this.#outputs = new Outputs(topic, options, {
      read,
      deliver: (news) => this.#hear(news),
      fail: (why) => {
        this.#stop();
        this.#end(why);
      },
    });
    this.#begun = new Promise((resolve, reject) => {
      this.#begin = (why) => (why ? reject(why) : resolve());
    });
    this.#begun.catch(() => {}); // the news tell it, too
    const watcher: Watcher = {
      views: options.views,
      latest: options.latest,
      pushed: (options as { [ON_PUSHED]?: Watcher["pushed"] })[ON_PUSHED],
      hear: (news) => this.#outputs.hear(news),
      connected: (is) => this.#connected(is),
      end: (why) => this.#end(why),
    };
    queueMicrotask(() => {
      if (!this.isOver) this.#stop = watching.add(topic, watcher, options); // which may tell something at once
    });
    options.signal?.addEventListener("abort", this.#leave);
    if (options.signal?.aborted) this.close();
  }

  async begun(): Promise<this> {
    await this.#begun;
    return this;
  }

  close(): void {
    this.#stop();
    this.#end();
  }

  protected override take(): News | undefined {
    const news = this.#heard.shift();
    if (!news) return undefined;
    const missed = news.missed < 0 ? news.missed : news.missed + this.#dropped;
    this.#dropped = 0;
    return { ...news, missed };
  }

  #hear(news: News): void {
    if (this.isOver) return;
    if (this.#options.hear) {
      try {
        this.#options.hear(news);
      } catch (error) {
        report(error); // other watchers of the topic still need this update
      }
      return;
    }
    if (this.give(news)) return;
    if (news.now && isQueryTopic(news.topic)) this.#heard = []; // the page replaces unread ones
    if (this.#heard.length === UNREAD_MAX) {
      this.#heard.shift();
      this.#dropped++;
    }
    this.#heard.push(news);
  }

  #connected(is: boolean): void {
    if (this.isOver || is === this.#isConnected) return;
    this.#isConnected = is;
    if (is) {
      this.#begin();
      this.#outputs.refresh();
    }
    this.#options.connected?.(is);
  }

  #end(why?: Refused): void {
    if (this.isOver) return;
    this.#outputs.close();
    this.finish(why);
    this.#begin(why);
    const { hear, refused, signal } = this.#options;
    signal?.removeEventListener("abort", this.#leave);
    if (why && refused) refused(why);
    else if (why && hear) globalThis.reportError?.(why);
  }
}
