/** Tests what spans record, with a stand-in for the provider. tests/integration/observability has a real one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as api from "@opentelemetry/api";
import { Entity, traceWith } from "../../src/index.ts";
import { tracedCall } from "../../src/tracing/span.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { type CallFrame, decodeInvocation } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";

let recorded: any;

function startSpan(): api.Span {
  const span = api.trace.wrapSpanContext({ traceId: "a".repeat(32), spanId: "b".repeat(16), traceFlags: 1 });
  span.recordException = (exception) => void (recorded = exception);
  return span;
}

api.trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan }) as unknown as api.Tracer });
traceWith(api);

async function record(thrown: unknown): Promise<any> {
  await assert.rejects(
    tracedCall(api, ["box/1", "add"], undefined, () => {
      throw thrown;
    }),
  );
  return recorded;
}

test("an exception is recorded with its causes and parts", async () => {
  const cause = new AggregateError([new RangeError("part")], "all");
  const { name, code, message, stack } = await record(Object.assign(new TypeError("outer", { cause }), { code: "E" }));
  assert.deepEqual([name, code, message], ["TypeError", "E", "outer"]);
  assert.match(stack, /^TypeError: outer\n +at .*caused by AggregateError: all.*including RangeError: part/s);
});

test("a thrown value is shown as in the log", async () => {
  assert.equal((await record({ n: 1 })).message, '{"n":1} was thrown');
});

test("a note has the span of a presence hook only if that is the only one, and has succeeded", async () => {
  class Room extends Entity {
    override onWatch(user: string) {
      if (user === "bad") throw new RangeError("bug");
    }
  }
  const invocations = new Invocations(new Map([["room", kindOf(Room)]]), NOBODY);
  const cases: [users: string[], members: string[]][] = [
    [["ann"], ["span"]],
    [["ann", "bob"], []],
    [["bad"], ["error"]],
    [["bad", "ann"], ["error"]],
    [["ann", "bad"], ["error"]],
  ];
  for (const [users, members] of cases) {
    const call: CallFrame = ["watchers", "", { users, partial: false }, 0, 1, {}];
    const invocation = decodeInvocation([1, "room", "1", null, 0, false, [call]]);
    const answer = await new Promise<string>((resolve) => invocations.run(invocation, (_, text) => resolve(text)));
    const [, [[verdict]], notes] = JSON.parse(answer);
    assert.deepEqual([verdict, Object.keys(notes?.[0][1] ?? {})], ["durable", members], users.join());
  }
});
