/** Many calls at a time, with a WebSocket that does what a test says. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Client } from "../../src/browser/index.ts";
import { installSteadyClock } from "../support/steady_clock.ts";
import { MockNode, reply, until } from "./mock_node.ts";

installSteadyClock();

interface Said {
  n: number;
  call: { kind: string; id: string; key: string; request: unknown; attempt?: number };
}

class MockSocket {
  static readonly OPEN = 1;
  static all: MockSocket[] = [];
  static isBlocked = false;
  readonly url: string;
  readyState = 0;
  said: Said[] = [];
  onopen = () => {};
  onclose = () => {};
  onmessage = (_: { data: string }) => {};

  constructor(url: URL) {
    this.url = String(url);
    MockSocket.all.push(this);
    setImmediate(() => {
      if (MockSocket.isBlocked) return this.close();
      this.readyState = MockSocket.OPEN;
      this.onopen();
    });
  }

  send(text: string): void {
    this.said.push(JSON.parse(text) as Said);
  }

  answer({ n }: Said, told: object): void {
    this.onmessage({ data: JSON.stringify({ n, ...told }) });
  }

  close(): void {
    if (this.readyState === 3) return;
    this.readyState = 3;
    this.onclose();
  }
}

/** A node that answers nothing over HTTP for now, and a client whose first calls wait for it. */
async function busy(t: TestContext) {
  const { WebSocket } = globalThis;
  Object.assign(globalThis, { WebSocket: MockSocket });
  Object.assign(MockSocket, { all: [], isBlocked: false });
  t.after(() => Object.assign(globalThis, { WebSocket }));
  const node = await MockNode.start(t);
  node.answer = () => {};
  const troupe = new Client(node.url);
  t.after(() => troupe.close());
  const first = [1, 2, 3].map((id) => troupe.call(`venue/${id}`, "free"));
  await until(() => node.asked.length === 3, "three requests");
  const free = () => {
    node.answer = ({ response }) => reply(response, "by HTTP");
    for (const { response } of node.asked) reply(response, "by HTTP");
    return Promise.all(first);
  };
  return { node, troupe, free };
}

test("calls that would wait for others share a WebSocket", async (t) => {
  const { node, troupe, free } = await busy(t);
  const calls = Array.from({ length: 70 }, (_, i) => troupe.call(`venue/${i}`, "book", { seat: i }));
  await until(() => MockSocket.all[0]?.said.length === 64, "as many as a node takes");
  const [socket] = MockSocket.all;
  assert.equal(socket?.url, `${node.url.replace("http", "ws")}/v1/socket`);
  assert.deepEqual(socket.said[7]?.call.request, { seat: 7 });
  for (let i = 0; i < 70; i++)
    socket.answer(socket.said[i]!, i === 69 ? { problem: { title: "NOT_FOUND" } } : { reply: i });
  await assert.rejects(calls.pop()!, { status: "NOT_FOUND" });
  assert.deepEqual(
    await Promise.all(calls),
    Array.from({ length: 69 }, (_, i) => i),
  );
  assert.deepEqual(await free(), ["by HTTP", "by HTTP", "by HTTP"]);
  assert.equal(node.asked.length, 3);
});

test("a transaction can use the WebSocket", async (t) => {
  const { troupe, free } = await busy(t);
  const results = troupe.transaction((t) => [t("venue", "9").book({ seat: 7 }), t.state("wallet/ann")], { key: "k" });
  await until(() => MockSocket.all[0]?.said.length, "a transaction");
  const socket = MockSocket.all[0]!;
  const transaction = [
    { kind: "venue", id: "9", method: "book", request: { seat: 7 } },
    { kind: "wallet", id: "ann", method: "$get" },
  ];
  assert.deepEqual(socket.said[0]!.call, { transaction, key: "k" });
  socket.answer(socket.said[0]!, { reply: { results: [7, { cents: 5 }] } });
  assert.deepEqual(await results, [7, { cents: 5 }]);
  await free();
});

test("a warning in a WebSocket reply reaches the caller", async (t) => {
  const { troupe, free } = await busy(t);
  const warnings: string[] = [];
  const call = troupe.call("venue/9", "book", {}, { onWarning: (text) => warnings.push(text) });
  await until(() => MockSocket.all[0]?.said.length, "a call");
  const socket = MockSocket.all[0]!;
  socket.answer(socket.said[0]!, { reply: 1, warning: "rows refused: 100%" });
  assert.equal(await call, 1);
  await free();
  assert.deepEqual(warnings, ["rows refused: 100%"]);
});

test("a call whose WebSocket breaks is made again, with its key", async (t) => {
  const { node, troupe, free } = await busy(t);
  const call = troupe.call("venue/9", "book");
  await until(() => MockSocket.all[0]?.said.length, "a call");
  await free();
  MockSocket.all[0]?.close();
  assert.equal(await call, "by HTTP");
  assert.equal(node.asked.at(-1)?.key, MockSocket.all[0]?.said[0]?.call.key);
});

test("a call that is given up in a pause is not made again", async (t) => {
  const { troupe, free } = await busy(t);
  const ending = new AbortController();
  const options = { signal: ending.signal, retrying: () => setImmediate(() => ending.abort()) };
  const call = troupe.call("venue/9", "book", {}, options);
  await until(() => MockSocket.all[0]?.said.length, "a call");
  const [socket] = MockSocket.all;
  const problem = { title: "UNAVAILABLE", detail: "no node owns it", reason: "NODE", execution: "NOT_STARTED" };
  socket?.answer(socket.said[0]!, { problem });
  await assert.rejects(call, { name: "Refused", status: "UNAVAILABLE" });
  assert.equal(socket?.said.length, 1);
  await free();
});

test("where WebSockets do not get through, calls take their turn", async (t) => {
  const { troupe, free } = await busy(t);
  MockSocket.isBlocked = true;
  const calls = [troupe.call("venue/8", "free"), troupe.call("venue/9", "free")];
  await until(() => MockSocket.all[0]?.readyState === 3, "a refusal");
  await free();
  assert.deepEqual(await Promise.all(calls), ["by HTTP", "by HTTP"]);
  assert.equal(MockSocket.all.length, 1);
});

test("a socket marks a first attempt", async (t) => {
  const { troupe, free } = await busy(t);
  const call = troupe.call("venue/4", "book", {}, { once: true });
  await until(() => MockSocket.all[0]?.said.length === 1, "the call");
  const socket = MockSocket.all[0]!;
  assert.equal(socket.said[0]!.call.attempt, 1);
  const application = { message: "sold out", code: "sold_out", data: [1] };
  socket.answer(socket.said[0]!, { problem: { title: "NOT_FOUND", code: 5, reason: "APPLICATION", application } });
  await assert.rejects(call, { code: "sold_out", data: [1] });
  await free();
});

test("a socket sends a call's traceparent", async (t) => {
  const { troupe, free } = await busy(t);
  const traceparent = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`;
  const call = troupe.call("venue/4", "free", undefined, { traceparent });
  await until(() => MockSocket.all[0]?.said.length, "the call");
  const socket = MockSocket.all[0]!;
  assert.equal(Reflect.get(socket.said[0]!.call, "traceparent"), traceparent);
  socket.answer(socket.said[0]!, { problem: { title: "INVALID_ARGUMENT", detail: "no" } });
  await assert.rejects(call, { status: "INVALID_ARGUMENT" });
  await free();
});
