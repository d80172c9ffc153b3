/** Transactions in a test world. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type Calls, Entity } from "troupe";
import { World } from "troupe/test";
import { needs } from "../node.ts";
import { Account, approve } from "./bank.ts";

function setUp() {
  const world = new World({ tasks: { approve } }, Account);
  const balances = () => world.transaction((t) => ["ann", "bob", "eve"].map((id) => t(Account, id).balance()));
  return { world, ann: world.get(Account, "ann"), bob: world.get(Account, "bob"), balances };
}

describe("in a world", needs("troupe-world"), () => {
  test("a client's transaction returns all results, or changes nothing", async () => {
    const { world, ann, balances } = setUp();
    const move = (cents: number) =>
      world.transaction((t) => [t(Account, "ann").add({ cents }), t("account", "bob").take({ cents })]);
    assert.deepEqual(await move(60), [160, 40]);
    await assert.rejects(move(60), {
      status: "FAILED_PRECONDITION",
      message: "account/bob refused the transaction: no funds",
      refusedBy: "account/bob",
    });
    assert.deepEqual(await ann.history(), [60]);
    await world.crash();
    assert.deepEqual(await balances(), [160, 40, 100]);
    const results = await world.transaction((t) => [t.state("account/ann"), t(Account, "eve").pass({ path: [] })]);
    assert.deepEqual(results, [{ cents: 160 }, undefined]);
  });

  test("participants can add participants, but not one that takes part already", async () => {
    const { ann, balances } = setUp();
    await ann.pass({ path: ["bob", "eve"] });
    await assert.rejects(ann.pass({ path: ["bob", "ann"] }), { status: "INVALID_ARGUMENT" });
    const path = Array.from({ length: 16 }, (_, i) => String(i));
    await assert.rejects(ann.pass({ path }), { status: "RESOURCE_EXHAUSTED" });
    assert.deepEqual(await balances(), [99, 99, 99]);
  });

  test("the error of the handler that called also names no participant", async () => {
    const { ann, balances } = setUp();
    await assert.rejects(ann.transfer({ to: "bob", cents: 101 }), (error: Error) => !("refusedBy" in error));
    assert.deepEqual(await balances(), [100, 100, 100]);
  });

  test("a reminder and a task's outcome can use also", async () => {
    const { world, ann, balances } = setUp();
    await ann.payLater({ to: "bob", cents: 5 });
    await ann.payIfApproved({ to: "eve" });
    await world.advance(2000);
    assert.deepEqual(await balances(), [94, 105, 101]);
    assert.deepEqual(await world.reminders(ann), []);
  });

  test("a call that runs twice takes effect once", async () => {
    const { world, ann, balances } = setUp();
    await world.repeat(2);
    await ann.transfer({ to: "bob", cents: 5 });
    assert.deepEqual(await balances(), [95, 105, 100]);
  });

  test("an async participant has a second", async () => {
    const { world, ann, balances } = setUp();
    await ann.paySleeper({ to: "bob", ms: 900 });
    await assert.rejects(ann.paySleeper({ to: "bob", ms: 1100 }), {
      status: "ABORTED",
      message: /account\/bob did not agree/,
    });
    await world.advance(5000);
    assert.deepEqual(await balances(), [99, 101, 100]);
  });

  test("a participant and a declared transaction can ask an entity outside of the transaction", async () => {
    const { world, ann } = setUp();
    const withBob = (id: string) =>
      world.transaction((t) => [t(Account, id).add({ cents: 1 }), t(Account, "bob").curious()]);
    assert.equal(await ann.declared(), 100);
    assert.deepEqual(await withBob("ann"), [101, 100]);
    await assert.rejects(withBob("other"), {
      status: "FAILED_PRECONDITION",
      message: /deadlock: account\/other/,
      refusedBy: "account/bob",
    });
  });

  test("a participant's exception is the cause of the error", async () => {
    const { world } = setUp();
    const both = world.transaction((t) => [t(Account, "ann").add({ cents: 1 }), t(Account, "bob").broken()]);
    await world.advance(1); // the exception belongs to the pending transaction
    await assert.rejects(both, { status: "INTERNAL", refusedBy: "account/bob", cause: new RangeError("a bug") });
    await world.close();
  });

  test("a participant of a kind that the world lacks is reported", async () => {
    class Shop extends Entity {
      static override calls = { buy: "durable" } satisfies Calls<Shop>;
      buy() {
        this.also(Account, "ann").take({ cents: 1 });
      }
    }
    await assert.rejects(new World(Shop).get(Shop, "1").buy(), /this world has no kind account/);
  });

  test("a chosen participant fails once", async () => {
    const { world, ann, bob } = setUp();
    await world.failParticipant(2, "crash");
    await assert.rejects(ann.transfer({ to: "bob", cents: 5 }), { status: "INTERNAL" });
    assert.deepEqual(await world.participants(), [
      { entity: "account/ann", method: "transfer", failed: false },
      { entity: "account/bob", method: "add", failed: true },
    ]);
    await ann.transfer({ to: "bob", cents: 7 });
    assert.deepEqual([await ann.history(), await bob.history()], [[-7], [7]]);
  });

  test("each participant is refused and crashed in turn", async () => {
    const { world, ann, balances } = setUp();
    const seen: string[] = [];
    const check = async (entity: string, how: string) => {
      seen.push(`${how} ${entity}`);
      assert.deepEqual(await balances(), [100, 100, 100]);
    };
    assert.equal(await world.failEachParticipant(() => ann.transfer({ to: "bob", cents: 5 }), check), 95);
    assert.deepEqual(seen, ["refuse account/ann", "crash account/ann", "refuse account/bob", "crash account/bob"]);
    await assert.rejects(
      world.failEachParticipant(() => ann.add({ cents: 1 })),
      /ran no transaction/,
    );
    await assert.rejects(
      world.failEachParticipant(() => ann.transfer({ to: "bob", cents: 500 })),
      /no funds/,
    );
    const failing = () => ann.transfer({ to: "bob", cents: 1 }).catch(() => assert.fail("in the action"));
    await assert.rejects(world.failEachParticipant(failing), /in the action/);
    assert.deepEqual(await balances(), [96, 105, 100]);
  });
});
