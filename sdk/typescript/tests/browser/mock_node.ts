/** A server that answers as a test wants, in the words of a node. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { Client, type ClientOptions } from "../../src/browser/index.ts";
import { DEADLINE_MS } from "../children.ts";

/** A call that has come. */
export interface Asked {
  path: string;
  key: string;
  token: string;
  body: string;
  response: ServerResponse;
}

/** A stream of events that is open, or was. */
export class Stream {
  readonly topics: string[];
  readonly latest: boolean;
  readonly isSparse: boolean;
  /** Behind which event it is to go on. */
  readonly after: string;
  readonly token: string;
  isOpen = true;
  readonly #response: ServerResponse;

  constructor(request: IncomingMessage, response: ServerResponse) {
    const query = new URL(request.url ?? "", "http://node").searchParams;
    this.topics = query.getAll("topic");
    this.latest = query.get("lag") === "latest";
    this.isSparse = request.headers.accept?.includes("ids=sparse") ?? false;
    this.after = String(request.headers["last-event-id"] ?? "");
    this.token = request.headers.authorization?.replace("Bearer ", "") ?? "";
    this.#response = response;
    response.writeHead(200, { "Content-Type": "text/event-stream" }).write("retry: 20\n\n");
    response.on("close", () => (this.isOpen = false));
  }

  /** Tells something as a node does; `id` is where the stream stands then. */
  tell(event: string, id: string, data: object): void {
    this.write(`event: ${event}\nid: ${id}\ndata: ${JSON.stringify(data)}\n\n`);
  }

  /** Tells where the stream stands. */
  at(id: string): void {
    this.write(`id: ${id}\n\n`);
  }

  write(text: string): void {
    this.#response.write(text);
  }

  /** Ends the connection as a node does that dies. */
  break(): void {
    this.#response.destroy();
  }
}

/** Answers with JSON. */
export function reply(response: ServerResponse, value: unknown): void {
  response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify(value));
}

/** Answers with a problem. */
export function refuse(response: ServerResponse, status: number, title: string, detail: string, cause = {}): void {
  const headers = { "Content-Type": "application/problem+json", ...(status === 503 && { "Retry-After": "1" }) };
  response.writeHead(status, headers).end(JSON.stringify({ title, detail, status, ...cause }));
}

/** A node that ends with its test. */
export class MockNode {
  readonly asked: Asked[] = [];
  readonly streams: Stream[] = [];
  answer: (asked: Asked) => void = ({ response }) => reply(response, {});
  /** Returns whether the topics have been refused. */
  refuses: (topics: string[], response: ServerResponse) => boolean = () => false;
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server.on("request", (request, response) => void this.#take(request, response));
  }

  /** Starts one on a port that is free. */
  static async start(t: TestContext): Promise<MockNode> {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const node = new MockNode(server);
    t.after(() => node.die());
    return node;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** The latest stream. */
  get stream(): Stream {
    const stream = this.streams.at(-1);
    if (!stream) throw new Error("nobody watches");
    return stream;
  }

  /** Ends all connections, and takes no more. */
  die(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #take(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = request.url ?? "";
    if (path.startsWith("/v1/watch")) {
      const topics = new URL(path, "http://node").searchParams.getAll("topic");
      if (!this.refuses(topics, response)) this.streams.push(new Stream(request, response));
      return;
    }
    let body = "";
    for await (const piece of request) body += String(piece);
    const { "idempotency-key": key = "", authorization = "" } = request.headers;
    const asked = { path, key: String(key), token: authorization.replace("Bearer ", ""), body, response };
    this.asked.push(asked);
    this.answer(asked);
  }
}

/** Opens a client that ends with its test. */
export function open(t: TestContext, node: MockNode, options: ClientOptions = {}): Client {
  const troupe = new Client(node.url, options);
  t.after(() => troupe.close());
  return troupe;
}

/** Waits for a condition. */
export async function until(condition: () => unknown, what: string, ms = DEADLINE_MS): Promise<void> {
  for (const end = Date.now() + ms; !condition(); await new Promise((resolve) => setTimeout(resolve, 2)))
    if (Date.now() > end) throw new Error(`not within ${ms} ms: ${what}`);
}
