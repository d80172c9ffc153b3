/** Frames with omitted or unknown elements decode to the same values. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeFrame, decodeGivenUp, decodePage, type Invocation } from "../src/worker/protocol/messages.ts";

const ANN = { name: "ann", proof: "jwt" };
const CALL = ["call", "add", { by: 2 }, 1000, 81723];
const DECODED = { type: "call", name: "add", request: { by: 2 }, now: 1000, random: 81723, extra: {} };

const decode = (frame: object) => decodeFrame(JSON.stringify(frame));

function invocationOf(calls: unknown[][], ...rest: unknown[]): Invocation {
  const [message] = decode({ do: [[7, "counter", "a", { value: 1 }, 3, true, calls, ...rest]] });
  assert.equal(message?.type, "do");
  return message.invocations[0]!;
}

test("elements that the node omits get defaults", () => {
  assert.deepEqual(invocationOf([CALL]), {
    ...{ number: 7, kind: "counter", id: "a", state: { value: 1 }, version: 3, again: true, logs: undefined },
    calls: [{ ...DECODED, caller: undefined }],
    room: undefined,
  });
  assert.deepEqual(decode({ welcome: {} }), [{ type: "welcome", features: new Set() }]);
  assert.deepEqual(decodePage({ entries: [["a", 1, 0]] }), {
    rows: [{ key: "a", value: 1, version: 0 }],
    truncated: false,
  });
});

test("elements, keys and messages of a newer node are ignored", () => {
  const newer = invocationOf([[...CALL, {}, ANN, "new"]], { log: [2, 5, "new"] }, { sends: 1 }, "new");
  assert.deepEqual(newer, invocationOf([[...CALL, {}, ANN]], { log: [2, 5] }, { sends: 1 }));
  assert.deepEqual(newer.logs, new Map([["log", { first: 2, next: 5 }]]));
  assert.deepEqual(invocationOf([[...CALL, {}, null, "new"]], null), invocationOf([CALL]));
  assert.deepEqual(decode({ new: [1], ping: ["new"] }), [{ type: "ping" }]);
  assert.deepEqual(decode({ answer: [[1, "OK", 2, {}, "new"]] }), decode({ answer: [[1, "OK", 2]] }));
});

test("a rejected send without a request has none in its hook", () => {
  const extra = { kind: "gig", id: "g", status: "NOT_FOUND", text: "no" };
  const { calls } = invocationOf([["sent", "book", { request: null, cause: { reason: "NODE" } }, 1000, 1, extra]]);
  assert.deepEqual(decodeGivenUp(calls[0]!), { ...extra, method: "book" });
});

test("a reference to a caller is resolved", () => {
  const { calls } = invocationOf([CALL, [...CALL, {}, ANN], [...CALL, {}, 1]]);
  assert.deepEqual(calls[1]!.caller, ANN);
  assert.equal(calls[2]!.caller, calls[1]!.caller);
});

test("a world's frame for tasks is decoded with its content", () => {
  const task = { name: "reply", label: "", key: "k", attempt: 1, input: 5, resumed: 6 };
  assert.deepEqual(decode({ task: { run: [[4, { ...task, kind: "chat", id: "a", new: 1 }, ANN, "new"]] } }), [
    { type: "task", messages: [{ type: "run", runs: [{ ...task, number: 4, entity: "chat/a", caller: ANN }] }] },
  ]);
});
