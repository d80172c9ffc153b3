/** The way that a call takes. */
import type { Ack } from "../types.ts";
import type { Answer } from "./answer.ts";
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
}

/** The calls of a transaction, which travel as one. */
export interface TransactionCalls {
  /** A JSON array. */
  calls: string;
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

  /** Makes one attempt. */
  async ask(call: Call | TransactionCalls, key: string, ms: number | undefined, signal: AbortSignal): Promise<Answer> {
    const answer = this.#takesSocket(call) && (await this.#socket.ask(call, key, ms, signal));
    if (answer) return answer;
    this.#requests++;
    try {
      return await ask(this.#nodes, { ...questionOf(call, ms), key }, signal);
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

function questionOf(call: Call | TransactionCalls, ms: number | undefined): Question {
  if (!("calls" in call)) return { path: pathOf(call, ms), body: call.body };
  return { path: `/v1/transaction${ms ? `?timeout_ms=${ms}` : ""}`, body: `{"calls":${call.calls}}` };
}

function pathOf({ kind, id, method, ack }: Call, ms: number | undefined): string {
  const query = [...(ack === "memory" ? [] : [`ack=${ack}`]), ...(ms ? [`timeout_ms=${ms}`] : [])].join("&");
  return `/v1/call/${[kind, id, method].map(encodeURIComponent).join("/")}${query && "?"}${query}`;
}
