/** Looks for a node that serves, at several addresses. */
import { textOf, type Address } from "./address.ts";
import type { Keys } from "./keys.ts";
import { Link } from "./link.ts";
import { greet, isIdle } from "./question.ts";
import { times } from "./times.ts";

/** Where a node may be; and which one, if a reply has named it. */
export interface Place {
  readonly address: Address;
  readonly node: string;
  readonly clusterUid: string;
}

/** One search. */
export class Search {
  /** The reasons at the addresses without a node. */
  why = "";
  #keys: Keys;
  #onChange: (link: Link) => void;

  /** `onChange` is that of the connections. */
  constructor(keys: Keys, onChange: (link: Link) => void) {
    this.#keys = keys;
    this.#onChange = onChange;
  }

  /**
   * Returns a connection to the first node that serves. If there is none, and `orAny` is set, one that does not will
   * do. Addresses are tried one after the other; who takes long is not waited for.
   */
  async find(places: readonly Place[], orAny: boolean): Promise<Link | undefined> {
    this.#keys.readAgain();
    const links: Link[] = [];
    const idle: Link[] = [];
    const reasons = new Set<string>();
    let best: Link | undefined;
    const tries = places.map((place) => async () => {
      const link = new Link(place.address, this.#onChange);
      links.push(link);
      try {
        const status = await greet(link, place, this.#keys);
        if (isIdle(status)) idle.push(link);
        else best ??= link;
      } catch (error) {
        link.end(error instanceof Error ? error.message : String(error));
        reasons.add(`${textOf(place.address)}: ${link.why}`);
      }
    });
    const running = new Set<Promise<void>>();
    while (!best && (tries.length > 0 || running.size > 0)) {
      const next = tries.shift();
      if (next) {
        const one: Promise<void> = next().finally(() => running.delete(one));
        running.add(one);
      }
      await Promise.race([...running, ...(tries.length > 0 ? [pause(times.nextAddress)] : [])]);
    }
    if (!best && orAny) best = idle.find((link) => !link.why);
    for (const link of links) if (link !== best) link.end("another node is serving");
    this.why = [...reasons].join("; ");
    return best;
  }
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms).unref());
}
