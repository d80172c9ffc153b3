/** Calls over a WebSocket, which is there while it is needed. */
import type { Ack } from "../types.ts";
import { read } from "../values.ts";
import { type Answer, type Problem, refusalOf } from "./answer.ts";
import type { Nodes } from "./nodes.ts";
import { bytesOf } from "./told.ts";
import type { Call, Terms, TransactionCalls } from "./ways.ts";

/** A node takes no more of a WebSocket at a time. */
const CALLS_MAX = 64;
const IDLE_MS = 10_000;
/** A connection that is silent for so long, while calls wait for answers, may be dead. */
const SILENCE_MS = 5_000;
/** Where a proxy does not let WebSockets through, one is tried again after so long. */
const BLOCKED_MS = 60_000;

const OPEN = 1;

/** A message of the node. */
interface Said {
  n?: number;
  reply?: unknown;
  /** In place of a reply whose type no node knows: base64. */
  bytes?: string;
  ack?: Ack;
  warning?: string;
  problem?: Problem;
}

interface Asked {
  text: string;
  answer: (answer?: Answer) => void;
}

/** A connection for calls. */
export class Socket {
  readonly #nodes: Nodes;
  readonly #waiting = new Map<number, Asked>();
  readonly #sent = new Map<number, Asked>();
  #socket: WebSocket | undefined;
  #idle: ReturnType<typeof setTimeout> | undefined;
  #address = "";
  #last = 0;
  #heardAt = 0;
  #blockedUntil = 0;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /** Whether it is worth trying. */
  get isPossible(): boolean {
    return typeof WebSocket === "function" && Date.now() >= this.#blockedUntil;
  }

  /** Makes a call once. Returns undefined if it has not been sent. */
  ask(call: Call | TransactionCalls, key: string, terms: Terms, signal: AbortSignal): Promise<Answer | undefined> {
    const n = ++this.#last;
    return new Promise((resolve) => {
      const answer = (given?: Answer) => {
        signal.removeEventListener("abort", end);
        this.#waiting.delete(n);
        this.#sent.delete(n);
        resolve(given);
        this.#send();
      };
      const end = () => {
        answer(this.#sent.has(n) ? { lost: "timed out waiting for a reply", late: true } : undefined);
        if (Date.now() - this.#heardAt > SILENCE_MS) this.#socket?.close();
      };
      signal.addEventListener("abort", end);
      this.#waiting.set(n, { text: textOf(n, call, key, terms), answer });
      this.#send();
    });
  }

  /** Ends the connection, unless there are calls in it. */
  close(): void {
    if (this.#waiting.size + this.#sent.size === 0) this.#socket?.close();
  }

  #send(): void {
    clearTimeout(this.#idle);
    if (this.#waiting.size > 0) this.#socket ??= this.#open();
    if (this.#socket?.readyState !== OPEN) return;
    if (this.#address !== this.#nodes.address) {
      // The client has left this node. Finish the calls in flight, then reconnect.
      if (this.#sent.size === 0) this.#socket.close();
      return;
    }
    if (this.#waiting.size + this.#sent.size === 0) this.#idle = setTimeout(() => this.close(), IDLE_MS);
    for (const [n, asked] of this.#waiting) {
      if (this.#sent.size === CALLS_MAX) return;
      this.#waiting.delete(n);
      this.#sent.set(n, asked);
      this.#socket.send(asked.text);
    }
  }

  #open(): WebSocket {
    const { address } = this.#nodes;
    this.#address = address;
    const url = new URL("/v1/socket", address || location.href);
    url.protocol = url.protocol.replace("http", "ws");
    const socket = new WebSocket(url);
    let wasOpen = false;
    socket.onopen = () => {
      wasOpen = true;
      this.#heardAt = Date.now();
      this.#send();
    };
    socket.onmessage = ({ data }) => {
      try {
        this.#hear(read(String(data)) as Said);
      } catch {
        socket.close(); // the unreadable reply could belong to any call, so all are retried
      }
    };
    socket.onclose = () => {
      this.#socket = undefined;
      const lost = [...this.#sent.values()];
      const refused = wasOpen ? [] : [...this.#waiting.values()];
      this.#sent.clear();
      if (!wasOpen) this.#waiting.clear();
      if (!wasOpen) this.#blockedUntil = Date.now() + BLOCKED_MS;
      if (!wasOpen || lost.length > 0) this.#nodes.leave(address);
      for (const { answer } of lost) answer({ lost: "no connection" });
      for (const { answer } of refused) answer();
      this.#send();
    };
    return socket;
  }

  #hear({ n, reply, bytes, ack, warning, problem }: Said): void {
    this.#heardAt = Date.now();
    const asked = this.#sent.get(n ?? 0);
    const refused = problem && refusalOf(problem);
    if (refused?.status === "UNAVAILABLE" && refused.reason !== "APPLICATION") this.#nodes.leave(this.#address);
    if (refused) asked?.answer({ refused });
    else asked?.answer({ reply: bytes === undefined ? reply : bytesOf(bytes), ack, warning });
  }
}

function textOf(n: number, call: Call | TransactionCalls, key: string, terms: Terms): string {
  const options = { key, ...terms, traceparent: call.traceparent };
  if ("calls" in call) return `{"n":${n},"call":{"transaction":${call.calls},${JSON.stringify(options).slice(1)}}`;
  const { kind, id, method, body, ack } = call;
  return `{"n":${n},"call":${withRequest({ kind, id, method, ...options, ...(ack !== "memory" && { ack }) }, body)}}`;
}

/** Returns the JSON of a call with these members, and with the JSON in `body` as its request, if there is one. */
export function withRequest(members: object, body: string): string {
  const text = JSON.stringify(members);
  return body ? `${text.slice(0, -1)},"request":${body}}` : text;
}
