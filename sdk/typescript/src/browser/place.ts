/** Where a stream stands in its topics. */
import type { Topic } from "./topic.ts";

/**
 * The id of a stream, which has a part for each of its topics, as soon as the node knows where that stands. Which part
 * is whose only nodes can tell, so a stream may begin with more in its id than it asks for.
 */
export class Place {
  id: string;
  readonly #isGiven: boolean; // from elsewhere, for the topics that there will be
  #topics = new Set<Topic>(); // with a part in the id, for certain
  #whole: readonly Topic[] | undefined; // a stream's topics, when all have one
  readonly #prefixes = new WeakMap<Topic, string>(); // of the parts that came with updates

  constructor(id: string) {
    this.id = id;
    this.#isGiven = id !== "";
  }

  /** Whether nothing will be missed of these, even if the connection breaks now. */
  knows(topics: readonly Topic[]): boolean {
    return this.#isGiven || topics.every((topic) => this.#topics.has(topic));
  }

  /** Takes a topic's new part of the id. */
  advance(part: string, topic: Topic): void {
    const whose = part.slice(0, part.indexOf(":") + 1);
    this.id = [...this.id.split(",").filter((other) => other && !other.startsWith(whose)), part].join(",");
    this.#topics.add(topic);
    this.#prefixes.set(topic, whose);
  }

  /** Removes a topic's part from the id. Returns false if that part is unknown. */
  forget(topic: Topic): boolean {
    const prefix = this.#prefixes.get(topic);
    if (!prefix) return false;
    const others = this.id.split(",").filter((part) => !part.startsWith(prefix));
    this.id = others.join(",");
    return true;
  }

  /** Takes an id that a stream with these topics has told. Returns whether others may have parts in it than before. */
  move(id: string, asked: readonly Topic[]): boolean {
    this.id = id;
    if (asked === this.#whole) return false;
    const isWhole = id.split(",").length === asked.length;
    this.#whole = isWhole ? asked : undefined;
    this.#topics = new Set(isWhole ? asked : asked.filter((topic) => this.#topics.has(topic)));
    return true;
  }
}
