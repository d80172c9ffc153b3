/** Both clients' transactions against mock nodes. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { idOfKey } from "../../src/client/idempotency.ts";
import { partsOfTransaction } from "../../src/transaction.ts";
import { Client } from "../../src/client/index.ts";
import { Code } from "../../src/client/rpc.ts";
import { Writer } from "../../src/client/wire.ts";
import { receivedRefusal } from "../../src/errors.ts";
import type { Transaction } from "../../src/types.ts";
import { MockNode as Gateway, open, refuse, reply } from "../browser/mock_node.ts";
import { MockNode, readMessage, type Told } from "../client_mock.ts";

const REFUSAL = "wallet/a/b refused the transaction: no funds";
const ABORT = "not executed: the participants did not agree in time";
const purchase = (t: Transaction) => [t("Venue", "42").bookSeat({ seat: 7n }), t.state("wallet/a/b")] as const;

function committed(...replies: string[]): Told {
  const results = new Writer();
  for (const json of replies) results.bytes(1, new Writer().text(2, json).finish());
  return { payload: results.finish() };
}

async function connect(t: TestContext, ...answers: Told[]) {
  const node = await new MockNode(() => answers.shift()).start();
  const troupe = new Client(node.address, { timeout: 30_000 });
  t.after(() => troupe.close().then(() => node.kill()));
  return { node, troupe };
}

test("a transaction is one call to its first entity, with the key and the user", async (t) => {
  const { node, troupe } = await connect(t, committed('{"$date": "2030-01-01T00:00:00.000Z"}', ""));
  const results = await troupe.asUser("ann").transaction(purchase, { key: "order 7", timeout: 20_000 });
  assert.deepEqual(results, [new Date("2030-01-01"), undefined]);
  const { kind, id, method, user, client, payload } = node.asked[0]!;
  assert.deepEqual([kind, id, method, user], ["venue", "42", "$transaction", "ann"]);
  assert.equal(client, idOfKey("$transaction", "order 7", "", partsOfTransaction(purchase)).span.client);
  assert.ok(node.messages[0]!.timeoutMs <= 20_000);
  assert.deepEqual(
    readMessage(payload).calls.map(({ kind, id, method, request }) => [kind, id, method, request !== undefined]),
    [
      ["venue", "42", "book_seat", true],
      ["wallet", "a/b", "$get", false],
    ],
  );
});

test("ABORTED is retried with the same request ID, and a refusal is not", async (t) => {
  const cause = new Writer().number(1, 1).text(3, "wallet/a/b").finish();
  const refusal = { code: Code.FAILED_PRECONDITION, message: REFUSAL, cause };
  const { node, troupe } = await connect(t, { code: Code.ABORTED, message: ABORT }, committed("1", "2"), refusal);
  assert.deepEqual(await troupe.transaction(purchase), [1, 2]);
  assert.deepEqual(node.asked[1], node.asked[0]);
  await assert.rejects(troupe.transaction(purchase), { message: REFUSAL, refusedBy: "wallet/a/b" });
  assert.equal(node.asked.length, 3);
});

test("a reply with the wrong number of results is an error", async (t) => {
  const { troupe } = await connect(t, committed("1"));
  await assert.rejects(troupe.transaction(purchase), { status: "INTERNAL", message: /was committed.*1 results for 2/ });
});

test("invalid transactions are not sent", async (t) => {
  const { node, troupe } = await connect(t);
  const gateway = await Gateway.start(t);
  const invalid = (message: RegExp) => ({ status: "INVALID_ARGUMENT", message });
  const cases: [(t: Transaction) => any, object][] = [
    [() => [], invalid(/1 to 16 calls, not 0/)],
    [(t) => Array.from({ length: 17 }, (_, i) => t.state(`a/${i}`)), invalid(/1 to 16 calls, not 17/)],
    [(t) => [t("a", "1").take(), t.state("a/1")], invalid(/a\/1 is called twice/)],
    [(t) => [t.state("a/1"), t.state("b")], /invalid entity name "b"/],
    [(t) => (t("a", "1").take(), [t.state("a/2")]), /the call a\/1 take is missing from the array/],
    [(t) => Promise.resolve([t.state("a/1")]), /expected a synchronous function/],
    [(t) => [t("a", "1")], /an array of calls made with `t`/],
    [[] as never, /expected a synchronous function/],
  ];
  for (const client of [troupe, open(t, gateway)])
    for (const [build, error] of cases) await assert.rejects(client.transaction(build), error);
  assert.deepEqual([node.asked, gateway.asked], [[], []]);
});

test("the text of an error does not set refusedBy", () => {
  assert.ok(!("refusedBy" in receivedRefusal("INTERNAL", REFUSAL)));
});

test("the browser client posts the calls, and retries ABORTED with the same key", async (t) => {
  const gateway = await Gateway.start(t);
  gateway.answer = ({ response }) =>
    gateway.asked.length === 1 ? refuse(response, 409, "ABORTED", ABORT) : reply(response, { results: [7, {}] });
  const results = await open(t, gateway).transaction((t) => [t("venue", "42").bookSeat({ seat: 7 }), t.state("a/b/c")]);
  assert.deepEqual(results, [7, {}]);
  const [first, second] = gateway.asked.map(({ path, key, body }) => ({ path, key, body }));
  assert.deepEqual(second, { ...first, path: "/v1/transaction" });
  assert.deepEqual([first!.path, first!.key.length], ["/v1/transaction?attempt=1", 36]);
  assert.deepEqual(JSON.parse(first!.body), {
    calls: [
      { kind: "venue", id: "42", method: "book_seat", request: { seat: 7 } },
      { kind: "a", id: "b/c", method: "$get" },
    ],
  });
});

test("the browser client reports a refusal, also with a status that it retries", async (t) => {
  const gateway = await Gateway.start(t);
  for (const status of ["FAILED_PRECONDITION", "ABORTED"]) {
    const cause = { reason: "APPLICATION", execution: "MAY_HAVE_RUN", refused_by: "wallet/a/b" };
    gateway.answer = ({ response }) => refuse(response, 409, status, REFUSAL, cause);
    await assert.rejects(open(t, gateway).transaction(purchase, { once: true }), { status, refusedBy: "wallet/a/b" });
  }
});
