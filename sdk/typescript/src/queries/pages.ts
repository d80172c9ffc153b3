/** The result of `watchQuery`: the views of a query's topic. */
import type { Watch } from "../news.ts";
import { allowProxies, Opaque } from "../opaque.ts";
import type { Page, QueryWatch } from "./types.ts";

export class Pages extends Opaque implements QueryWatch {
  static {
    allowProxies(this);
  }

  readonly #watch: Watch;

  constructor(topic: string, watch: Watch) {
    super(`QueryWatch(${topic})`);
    this.#watch = watch;
  }

  async next(): Promise<IteratorResult<Page, undefined>> {
    for (;;) {
      const update = await this.#watch.next();
      if (update.done) return update;
      if (update.value.now) return { done: false, value: update.value.now as Page };
    }
  }

  close(): void {
    this.#watch.close();
  }

  return(): Promise<IteratorResult<Page, undefined>> {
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
