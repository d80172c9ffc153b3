/** A worker tells scripted nodes the cause of each refusal. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Node } from "../node.ts";
import { compiled } from "../support/compiled.ts";

const APPLICATION = { code: "sold_out", data: { next: { $date: "2031-01-01T00:00:00.000Z" } } };
const SOLD_OUT = ["refused", "FAILED_PRECONDITION", "sold out"];

async function start(t: TestContext, role: string): Promise<Node> {
  const node = new Node();
  await node.listen();
  node.launch([compiled(new URL("gigs.ts", import.meta.url))], { TROUPE_WORKER_ROLE: role });
  t.after(() => node.close());
  await node.accept();
  assert.equal(node.hello.causes, true);
  return node;
}

test("each refusal has a cause", async (t) => {
  const node = await start(t, "kinds");
  assert.deepEqual(await node.call("gig/g", "book"), [...SOLD_OUT, { application: APPLICATION }]);
  assert.deepEqual((await node.call("gig/g", "say_once", { status: "ABORTED", text: "" }))[3], {});
  assert.deepEqual((await node.call("gig/g", "hang"))[3], { reason: "FAULT" });
  assert.equal((await node.call("gig/g", "large"))[3].application.code, "sold_out");

  node.send({ do: [node.invocation(1, "fan/a", node.request("relay", { method: "book" }))] });
  const cause = { reason: "APPLICATION", refused_by: "gig/g", application: { message: "no", ...APPLICATION } };
  node.send({ answer: [[(await node.receive("call"))[0][0], "FAILED_PRECONDITION", "sold out", cause]] });
  assert.deepEqual((await node.receive("done"))[0][1], [[...SOLD_OUT, { ...cause, passed_on: true }]]);

  await t.test("data that cannot be passed on costs only itself", async () => {
    node.send({ do: [node.invocation(1, "fan/a", node.request("relay", { method: "book" }))] });
    const odd = '{"reason":"APPLICATION","application":{"message":"no","code":"odd","data":1e999}}';
    node.send(`{"answer":[[${(await node.receive("call"))[0][0]},"NOT_FOUND","no",${odd}]]}`);
    assert.deepEqual((await node.receive("done"))[0][1][0][3].application, { message: "no", code: "odd" });
  });

  await t.test("a bad value is the caller's mistake, and a wrong type is the code's", async () => {
    const values = [{ after: -1 }, { at: 1e300 }, { every: 0 }].map((when) => ["plan", when] as const);
    const ids = ["", "x".repeat(256)].map((to) => ["relay", { to, method: "book" }] as const);
    for (const [method, request] of [...values, ...ids]) {
      const [, status, text] = await node.call("fan/a", method, request);
      assert.equal(status, "INVALID_ARGUMENT");
      assert.doesNotMatch(text, /gigs|Error/);
    }
    assert.equal((await node.call("fan/a", "plan", { after: "soon" }))[0], "failed");
    assert.equal((await node.call("fan/a", "relay", { to: 7, method: "book" }))[0], "failed");
  });
});

test("so has each failure of a task", async (t) => {
  const node = await start(t, "tasks");
  for (const [input, cause] of Object.entries({ own: { application: APPLICATION }, bug: { reason: "FAULT" } })) {
    node.send({ run: [[1, { name: "reserve", input, label: "", key: "k", attempt: 1, kind: "fan", id: "a" }]] });
    assert.deepEqual((await node.receive("finish"))[0][3], cause);
  }
});
