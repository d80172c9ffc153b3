/** Hands news to a loop, for programs and for pages. */
import type { Refused } from "./errors.ts";
import type { News, Watch } from "./news.ts";
import { allowProxies, Opaque } from "./opaque.ts";

interface Reader {
  resolve: (result: IteratorResult<News, undefined>) => void;
  reject: (why: Refused) => void;
}

/** A watch, as far as it is read. */
export abstract class Reading extends Opaque implements Watch {
  static {
    allowProxies(this);
  }

  #readers: Reader[] = []; // only those who wait
  #isOver = false;
  #why: Refused | undefined;

  constructor(topic: string) {
    super(`Watch(${topic})`);
  }

  abstract begun(): Promise<this>;
  abstract close(): void;

  /** Takes the oldest news that nobody has read. */
  protected abstract take(): News | undefined;

  protected get isOver(): boolean {
    return this.#isOver;
  }

  /** Whether somebody waits for news. */
  protected get isWaiting(): boolean {
    return this.#readers.length > 0;
  }

  next(): Promise<IteratorResult<News, undefined>> {
    const news = this.take();
    if (news) return Promise.resolve({ done: false, value: news });
    if (!this.#isOver) return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
    const why = this.#why;
    this.#why = undefined; // told once
    return why ? Promise.reject(why) : Promise.resolve({ done: true, value: undefined });
  }

  /** Gives news to who waits for them. Returns whether anybody does. */
  protected give(news: News): boolean {
    const reader = this.#readers.shift();
    reader?.resolve({ done: false, value: news });
    return reader !== undefined;
  }

  /** Ends the watch. One reader is told why. */
  protected finish(why?: Refused): void {
    this.#isOver = true;
    const [first, ...others] = this.#readers.splice(0);
    if (why && first) first.reject(why);
    else first?.resolve({ done: true, value: undefined });
    for (const { resolve } of others) resolve({ done: true, value: undefined });
    if (!first) this.#why = why;
  }

  return(): Promise<IteratorResult<News, undefined>> {
    this.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }
}
