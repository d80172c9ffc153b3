/** The browser client leaves a node that is cut off from its peers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Nodes } from "../../src/browser/nodes.ts";
import { Socket } from "../../src/browser/socket.ts";
import { listen } from "../../src/browser/stream.ts";
import type { Token } from "../../src/browser/token.ts";

const twoNodes = () => new Nodes(["http://isolated.invalid", "http://serving.invalid"], { text: "" } as Token);
const { signal } = new AbortController();
const ignore = () => {};

class MockSocket {
  readyState = 0;
  onopen = ignore;
  onclose = ignore;
  onmessage: (event: { data: string }) => void = ignore;
  readonly #answer: object;

  constructor(url: URL) {
    this.#answer = url.host === "serving.invalid" ? { reply: 1 } : { problem: { title: "UNAVAILABLE" } };
    setImmediate(() => {
      this.readyState = 1;
      this.onopen();
    });
  }

  send(text: string): void {
    const { n } = JSON.parse(text) as { n: number };
    setImmediate(() => this.onmessage({ data: JSON.stringify({ n, ...this.#answer }) }));
  }

  close(): void {
    this.readyState = 3;
    setImmediate(() => this.onclose());
  }
}

test("a WebSocket moves to the next node after UNAVAILABLE", async (t) => {
  Object.assign(globalThis, { WebSocket: MockSocket });
  const socket = new Socket(twoNodes());
  t.after(() => socket.close());
  const ask = () => socket.ask({ kind: "a", id: "1", method: "b", body: "", ack: "memory" }, "key", {}, signal);
  assert.equal((await ask())?.refused?.status, "UNAVAILABLE");
  assert.equal((await ask())?.reply, 1);
});

test("a watch moves to the next node when its stream ends", async () => {
  const nodes = twoNodes();
  nodes.fetch = () => Promise.resolve(new Response("event: moved\ndata: {}\n\n"));
  const ear = {
    open: ignore,
    alive: ignore,
    at: ignore,
    retry: ignore,
    renew: () => {},
    fault: () => {},
    tell: ignore,
  };
  assert.equal(await listen(nodes, { topics: ["a/1"], latest: false, id: "" }, ear, signal), undefined);
  assert.equal(nodes.address, "http://serving.invalid");
});
