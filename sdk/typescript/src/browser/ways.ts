/** The way that a call takes. */
import type { Ack } from "../types.ts";
import type { Answer } from "./answer.ts";
import type { Attempt } from "./call.ts";
import { ask, type Question } from "./http.ts";
import type { Nodes } from "./nodes.ts";
import { Socket } from "./socket.ts";

/** A call, as all ways take it. */
export interface Call {
  kind: string;
  id: string;
  method: string;
  /** The request as JSON; empty: there is none. */
  body: string;
  ack: Ack;
  traceparent?: string | undefined;
}

/** The calls of a transaction, which travel as one. */
export interface TransactionCalls {
  /** A JSON array. */
  calls: string;
  traceparent?: string | undefined;
}

/** The parameters of one attempt, under their names in a query and in a WebSocket's message. */
export interface Terms {
  timeout_ms?: number;
  /** Present if the key has never been sent, so that no method can have run for it. */
  attempt?: 1;
}

/** Browsers have six connections for all pages of an address; some are for streams, and for what pages are made of. */
const REQUESTS_MAX = 3;
const SOCKET_BYTES_MAX = 200_000;

/**
 * Sends calls over HTTP, which proxies, logs and developers' tools understand. If a page makes many at a time, they
 * would wait for each other there; so the others share a WebSocket. Browsers cannot send a token with that: who has
 * one waits.
 */
export class Ways {
  readonly #nodes: Nodes;
  readonly #socket: Socket;
  #requests = 0; // under way

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
    this.#socket = new Socket(nodes);
  }

  /** Returns the attempts of one call. `isOwnKey` says that this client makes its keys, so it knows which are new. */
  attemptsOf(call: Call | TransactionCalls, isOwnKey: boolean): Attempt {
    let sent: string | undefined;
    return (key, ms, signal) => {
      const terms = ms ? { timeout_ms: ms } : {};
      const isFirst = isOwnKey && key !== sent;
      sent = key;
      return this.#ask(call, key, isFirst ? { ...terms, attempt: 1 } : terms, signal);
    };
  }

  async #ask(call: Call | TransactionCalls, key: string, terms: Terms, signal: AbortSignal): Promise<Answer> {
    const answer = this.#takesSocket(call) && (await this.#socket.ask(call, key, terms, signal));
    if (answer) return answer;
    this.#requests++;
    try {
      return await ask(this.#nodes, { ...questionOf(call, terms), key, traceparent: call.traceparent }, signal);
    } finally {
      this.#requests--;
    }
  }

  #takesSocket(call: Call | TransactionCalls): boolean {
    const { id, body } = "calls" in call ? { id: "", body: call.calls } : call;
    if (this.#nodes.token || this.#nodes.renewal) return false; // a socket would keep a cookie that is replaced
    if (!this.#socket.isPossible || body.length > SOCKET_BYTES_MAX) return false;
    if (/\d{19}/.test(body)) return false; // there, numbers have 64 bits
    return this.#requests >= REQUESTS_MAX || /^\.\.?$/.test(id); // which no address can have
  }

  /** Closes the WebSocket, unless there are calls in it. */
  close(): void {
    this.#socket.close();
  }
}

function questionOf(call: Call | TransactionCalls, terms: Terms): Question {
  if ("calls" in call) return { path: `/v1/transaction${queryOf(terms)}`, body: `{"calls":${call.calls}}` };
  const { kind, id, method, ack, body } = call;
  const query = queryOf({ ...(ack !== "memory" && { ack }), ...terms });
  return { path: `/v1/call/${[kind, id, method].map(encodeURIComponent).join("/")}${query}`, body };
}

function queryOf(parameters: object): string {
  const query = Object.entries(parameters)
    .map(([name, value]) => `${name}=${value}`)
    .join("&");
  return query && `?${query}`;
}
