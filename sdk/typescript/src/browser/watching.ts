/** All watches of a client. */
import { Refused } from "../errors.ts";
import { Feed } from "./feed.ts";
import type { Nodes } from "./nodes.ts";
import type { Watcher } from "./topic.ts";

/** Streams of a client. Browsers have six connections for all pages of an address, and calls need some. */
const FEEDS_MAX = 4;

/** Has watches share streams. */
export class Watching {
  readonly #nodes: Nodes;
  readonly #feeds = new Set<Feed>();

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /** Begins a watch. Returns what ends it. */
  add(topic: string, watcher: Watcher, { after = "", latest = false }): () => void {
    for (const feed of this.#feeds) if (feed.isOver) this.#feeds.delete(feed);
    const joined = after ? undefined : [...this.#feeds].find((feed) => feed.takes(topic, latest));
    if (!joined && [...this.#feeds].filter((one) => one.isWanted).length >= FEEDS_MAX) {
      const why =
        `cannot watch ${topic}: the page has reached the limit of ${FEEDS_MAX} streams. Up to 100 topics share ` +
        "a stream if they start from now";
      watcher.end(new Refused("RESOURCE_EXHAUSTED", why));
      return () => {};
    }
    const feed = joined ?? new Feed(this.#nodes, { latest, id: after }, (other) => this.#feeds.add(other));
    this.#feeds.add(feed);
    feed.add(topic, watcher);
    return () => {
      for (const one of this.#feeds) one.remove(topic, watcher); // another one may have taken it over
    };
  }

  /** Ends all. */
  close(): void {
    for (const feed of this.#feeds) feed.close();
    this.#feeds.clear();
  }
}
