import { checkToken, claimsOf, Renewal, type TokenFunction } from "../renewal.ts";
import type { Caller } from "./client.ts";

/** Clients of one address share the stored token, so a change is announced to the listeners of all clients. */
const listeners = new Set<() => void>();

/** Calls `listener` whenever a client's token may have changed. Returns a function that unsubscribes. */
export function onTokenChange(listener: () => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

function announceChange(): void {
  for (const listener of [...listeners]) listener();
}

/** Returns a text that differs between users, and stays the same when a JWT is renewed. */
function userOf(token: string): string {
  const claims = claimsOf(token);
  if (!claims) return token;
  const { iss, sub } = claims;
  return JSON.stringify(sub === undefined ? { ...claims, exp: 0, iat: 0, nbf: 0, jti: 0 } : [iss, sub]);
}

/**
 * The token of who has signed in. It is kept for as long as the tab is open, in a place that all pages of an address
 * share, the dashboard too: so one signing-in does for all.
 */
export class Token {
  /** Set while the token comes from a function. Such a token is kept nowhere. */
  renewal: Renewal | undefined;
  readonly #name: string;
  #text: string; // which no other client has
  #cookieUser = ""; // as a node has named it at the last renewal
  #user: string | undefined; // of the current session
  #session = 0;

  /** `address` is that of the nodes; empty: that of the page. `text`: a token for this client alone. */
  constructor(address: string, text = "") {
    this.#name = address ? `troupe-token ${address}` : "troupe-token";
    this.#text = checkToken(text);
  }

  /** Takes tokens from a function. `whoami` asks a node about the cookie, if the function returns nothing. */
  renewWith(ask: TokenFunction, whoami: () => Promise<Caller | undefined>): void {
    this.renewal = new Renewal(ask, async () => {
      const { caller = this.#cookieUser, expires_in_ms = Infinity } = (await whoami()) ?? {};
      this.#cookieUser = caller;
      return expires_in_ms;
    });
    this.renewal.onToken = announceChange;
  }

  /** A number that changes when the user does. The first token of a token function is no change. */
  get session(): number {
    if (this.renewal?.generation === 0) return this.#session;
    const user = userOf(this.text) || (this.renewal ? this.#cookieUser : "");
    if (user !== (this.#user ?? user)) this.#session++;
    this.#user = user;
    return this.#session;
  }

  /** Empty: nobody has signed in. */
  get text(): string {
    return this.renewal?.text ?? (this.#text || (storage()?.getItem(this.#name) ?? ""));
  }

  /** Keeps it for all pages. Throws a `TypeError` if no node would take it. */
  set text(given: string) {
    const text = checkToken(given);
    if (this.renewal?.generation === 0) this.#session++; // the function's user was never known
    this.renewal = undefined;
    this.#text = "";
    const kept = storage();
    if (!kept) this.#text = text;
    else if (text) kept.setItem(this.#name, text);
    else kept.removeItem(this.#name);
    announceChange();
  }
}

/** Workers have no storage, and some frames may not use it. */
function storage(): Storage | undefined {
  try {
    return globalThis.sessionStorage;
  } catch {
    return undefined;
  }
}
