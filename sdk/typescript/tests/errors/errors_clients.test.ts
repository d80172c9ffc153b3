/** Clients decide by the fields of an error. The nodes here are scripted. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Client, failedPrecondition, Refused, Unanswered } from "../../src/index.ts";
import { Code } from "../../src/client/rpc.ts";
import { Writer } from "../../src/client/wire.ts";
import { givenTo } from "../../src/errors.ts";
import { writeRefusal } from "../../src/worker/refusals.ts";
import { MockNode as Gateway, open, refuse, reply } from "../browser/mock_node.ts";
import { MockNode, type Told } from "../client_mock.ts";

const BUSY = { reason: "APPLICATION", execution: "MAY_HAVE_RUN", application: { message: "busy", code: "busy" } };
const TOO_OLD = { reason: "REQUEST_ID_RANGE", execution: "NOT_STARTED" };

async function connect(t: TestContext, ...answers: Told[]) {
  const node = await new MockNode(() => answers.shift()).start();
  const troupe = new Client(node.address, { timeout: 30_000 });
  t.after(() => troupe.close().then(() => node.kill()));
  return { node, troupe };
}

/** Returns a browser client whose node refuses each attempt with the next of these problems, and then answers. */
async function page(t: TestContext, ...problems: ([title: string, detail: string, cause?: object] | "lost")[]) {
  const gateway = await Gateway.start(t);
  gateway.answer = ({ response }) => {
    const problem = problems.shift();
    if (problem === undefined) reply(response, "done");
    else if (problem === "lost") response.destroy();
    else refuse(response, 409, ...problem);
  };
  return { asked: gateway.asked, troupe: open(t, gateway) };
}

test("a subclass keeps its own members, and does not send them", () => {
  class SoldOut extends Refused {
    code = 409;
    readonly reason = { seats: 0 };
    get data() {
      return "secret";
    }
  }
  const error = new SoldOut("NOT_FOUND", "a/b refused the transaction: no");
  assert.deepEqual([error.code, error.data, error.refusedBy, givenTo(error)], [409, "secret", undefined, undefined]);
});

test("a code or data that cannot be sent is dropped, and the refusal stays", (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  const written = (options: object): unknown => JSON.parse(`[${writeRefusal(failedPrecondition("no", options))}]`);
  const cycle: unknown[] = [];
  cycle.push(cycle);
  for (const data of [{ left: NaN }, [new Error("too young")], cycle, () => {}])
    assert.deepEqual(written({ code: "c", data }), [
      "FAILED_PRECONDITION",
      "no (its data was dropped: it is not JSON)",
      { application: { code: "c", message: "no" } },
    ]);
  assert.match(String(warn.mock.calls[0]!.arguments[0]), /the data of a refusal\.left is NaN/);
  assert.deepEqual(written({ code: 7, data: 1 }), [
    "FAILED_PRECONDITION",
    "no (its code was dropped: it is not a string)",
    { application: { message: "no", data: 1 } },
  ]);
});

test("the Node.js client reads the fields, and a time limit is final", async (t) => {
  const full = new Writer().number(1, 1).text(3, "gig/g").text(5, "sold_out").text(6, '{"$set":[1]}').text(7, "no");
  const { node, troupe } = await connect(
    t,
    { code: Code.NOT_FOUND, message: "gig/g refused the transaction: no", cause: full.finish() },
    { code: Code.NOT_FOUND, message: "a/b refused the transaction: ", cause: new Writer().number(1, 99).finish() },
    { code: Code.ABORTED, cause: new Writer().number(1, 10).finish() },
  );
  const fields = { code: "sold_out", data: new Set([1]), refusedBy: "gig/g", applicationMessage: "no" };
  await assert.rejects(troupe.call("a/1", "m"), { reason: "APPLICATION", ...fields });
  await assert.rejects(troupe.call("a/1", "m"), (error: Refused) => error.reason === "NODE" && !error.refusedBy);
  await assert.rejects(troupe.call("a/1", "m"), { status: "ABORTED", reason: "TIME_LIMIT" });
  assert.equal(node.asked.length, 3);
});

test("the Node.js client keeps a handler's refusal as the cause of a later error", async (t) => {
  const busy = { code: Code.UNAVAILABLE, cause: new Writer().number(1, 1).text(5, "busy").finish() };
  const { troupe } = await connect(t, busy, { code: Code.DEADLINE_EXCEEDED });
  await assert.rejects(troupe.call("a/1", "m"), (error: Refused) => (error.cause as Refused).code === "busy");
});

test("it does so also if no later attempt is answered", async (t) => {
  const busy = { code: Code.UNAVAILABLE, cause: new Writer().number(1, 1).text(5, "busy").finish() };
  const { node, troupe } = await connect(t, busy);
  const call = troupe.call("a/1", "m", {}, { timeout: 2000 });
  await assert.rejects(call, (error) => error instanceof Unanswered && (error.cause as Refused).code === "busy");
  assert.equal(node.asked.length, 2);
});

test("the Node.js client asks a busy node again, with a new ID unless the call may have run", async (t) => {
  const busy = { code: Code.RESOURCE_EXHAUSTED, cause: new Writer().number(1, 12).number(2, 1).finish() };
  const { node, troupe } = await connect(t, busy, { code: Code.UNAVAILABLE }, busy, busy, { code: Code.OK });
  await troupe.call("a/1", "m");
  const [first, ...later] = node.asked.map(({ sequence }) => sequence);
  assert.deepEqual(later, Array(4).fill(later[0]));
  assert.notEqual(first, later[0]);
});

test("so does the browser client", async (t) => {
  const busy: [string, string, object] = ["RESOURCE_EXHAUSTED", "", { reason: "BUSY", execution: "NOT_STARTED" }];
  const { asked, troupe } = await page(t, busy, "lost", busy);
  await troupe.call("a/1", "m");
  const [first, ...later] = asked.map(({ key }) => key);
  assert.deepEqual(later, Array(3).fill(later[0]));
  assert.notEqual(first, later[0]);
});

test("in a browser, the reason of a newer node counts as NODE", async (t) => {
  const { troupe } = await page(t, ["NOT_FOUND", "", { reason: "NEWER" }]);
  await assert.rejects(troupe.call("a/1", "m"), { reason: "NODE" });
});

test("in a browser, a time limit is final, and an error has its ID", async (t) => {
  const { asked, troupe } = await page(t, ["ABORTED", "too slow", { reason: "TIME_LIMIT", error_id: "5f3a" }]);
  await assert.rejects(troupe.call("a/1", "m"), { status: "ABORTED", reason: "TIME_LIMIT", errorId: "5f3a" });
  assert.equal(asked.length, 1);
});

test("an error ID stays when the outcome is unknown", async (t) => {
  const hidden = { code: Code.DATA_LOSS, cause: new Writer().number(1, 9).text(4, "5f3a").finish() };
  const backend = await connect(t, { code: Code.UNKNOWN }, hidden);
  await assert.rejects(backend.troupe.call("a/1", "m"), { status: "UNKNOWN", errorId: "5f3a" });
  const { troupe } = await page(t, ["UNKNOWN", "", { reason: "RETRY_SAME_ID", error_id: "5f3a" }]);
  await assert.rejects(troupe.call("a/1", "m", {}, { once: true }), { name: "Unanswered", errorId: "5f3a" });
});

test("the browser client renews its key at most twice", async (t) => {
  const { asked, troupe } = await page(t, ...Array(4).fill(["OUT_OF_RANGE", "", TOO_OLD]));
  await assert.rejects(troupe.call("a/1", "m"), { name: "Refused", reason: "REQUEST_ID_RANGE" });
  assert.equal(new Set(asked.map(({ key }) => key)).size, 3);
  assert.deepEqual(
    asked.map(({ path }) => path),
    Array(3).fill("/v1/call/a/1/m?attempt=1"),
  );
});

test("it never does so after a handler has run, or for an error without a cause", async (t) => {
  const other = "not executed: the request id shows that it is too old";
  const { asked, troupe } = await page(
    t,
    ["ABORTED", "", BUSY],
    ["OUT_OF_RANGE", "", TOO_OLD],
    ["OUT_OF_RANGE", other],
  );
  await assert.rejects(troupe.call("a/1", "m"), { status: "ABORTED", code: "busy" });
  await assert.rejects(troupe.call("a/1", "m"), { message: other });
  assert.equal(asked.length, 3);
});

test("a handler's UNAVAILABLE is the error, or the cause if an attempt was lost", async (t) => {
  const { troupe } = await page(t, ["UNAVAILABLE", "", BUSY], "lost", ["UNAVAILABLE", "", BUSY]);
  await assert.rejects(troupe.call("a/1", "m", {}, { once: true }), { name: "Refused", code: "busy" });
  const ending = new AbortController();
  let retries = 0;
  const call = troupe.call(
    "a/1",
    "m",
    {},
    { signal: ending.signal, retrying: () => ++retries === 2 && ending.abort() },
  );
  await assert.rejects(call, (error) => error instanceof Unanswered && (error.cause as Refused).code === "busy");
});

test("a handler's UNKNOWN or DEADLINE_EXCEEDED leaves the outcome open", async (t) => {
  for (const status of ["UNKNOWN", "DEADLINE_EXCEEDED"]) {
    const { troupe } = await page(t, [status, "", BUSY]);
    await assert.rejects(troupe.call("a/1", "m", {}, { once: true }), Unanswered);
  }
});

test("only the first use of the client's own key is marked", async (t) => {
  const { asked, troupe } = await page(t, "lost");
  await troupe.call("a/1", "m");
  await troupe.call("a/1", "m", {}, { key: "order 7" });
  assert.deepEqual(
    asked.map(({ path }) => path.split("?")[1]),
    ["attempt=1", undefined, undefined],
  );
});
