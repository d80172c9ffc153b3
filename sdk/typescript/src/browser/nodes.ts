/** Where a client asks, and as whom. */
import type { Renewal } from "../renewal.ts";
import type { Token } from "./token.ts";

/** The options of `fetch`. */
interface Init extends Omit<RequestInit, "headers"> {
  headers: Record<string, string>;
}

/**
 * The addresses of one cluster's nodes. All questions go to one of them, until it fails. Mostly there is only one: of
 * the node that the page comes from, or of what stands before the nodes.
 */
export class Nodes {
  readonly #addresses: readonly string[];
  readonly #token: Token;
  #at = 0;

  constructor(addresses: readonly string[], token: Token) {
    this.#addresses = addresses;
    this.#token = token;
  }

  /** The address that is asked now, without a slash at its end. */
  get address(): string {
    return this.#addresses[this.#at] ?? "";
  }

  /** The token of the caller; empty: he has none. */
  get token(): string {
    return this.#token.text;
  }

  /** A number that changes with the user. */
  get session(): number {
    return this.#token.session;
  }

  /** Keeps the token fresh, if it comes from a function. */
  get renewal(): Renewal | undefined {
    return this.#token.renewal;
  }

  /** Turns to the next node, if nobody has done so since that address was asked. */
  leave(address: string): void {
    if (address === this.address) this.#at = (this.#at + 1) % this.#addresses.length;
  }

  /** Asks the node. Throws what `fetch` throws. */
  fetch(path: string, { headers, ...init }: Init): Promise<Response> {
    const all: Record<string, string> = { ...headers };
    if (this.token) all["Authorization"] = `Bearer ${this.token}`;
    return fetch(this.address + path, { cache: "no-store", ...init, headers: all });
  }
}

/** Reads `https://n1.example,https://n2.example`. Throws a `TypeError` that names the bad one. */
export function parseAddresses(text: string): string[] {
  return text.split(",").map((item) => {
    const address = item.trim().replace(/\/+$/, "");
    if (/^https?:\/\/[^/?#\s]+$/.test(address)) return address;
    throw new TypeError(`invalid address "${address}": expected https://host:port, such as "https://n1.example:7780"`);
  });
}
