/** A world enforces policies with the node's own code. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test, type TestContext } from "node:test";
import { policy, type Transaction } from "../../src/index.ts";
import { type CallTerms, World } from "../../src/test/index.ts";
import * as example from "./example.ts";
import { Booking, Org, print } from "./kinds.ts";

const DENIED = { status: "PERMISSION_DENIED" };

/** Returns a world in which ann owns the organization of bob's booking. */
async function setUp(t: TestContext) {
  const world = new World({ tasks: { print } }, Org, Booking);
  t.after(() => world.close());
  const org = world.get(Org, "acme", { trusted: true });
  await org.setRole({ user: "ann", role: "owner" });
  await world.get(Booking, "7", { trusted: true }).open({ org: "acme", user: "bob" });
  return { world, org, as: (caller: Required<CallTerms>["caller"]) => world.get(Booking, "7", { caller }) };
}

test("calls and views need an own or inherited role", async (t) => {
  const { world, org, as } = await setUp(t);
  for (const name of ["ann", "bob"])
    assert.deepEqual([await as(name).cancel(), await world.view(as(name))], ["cancelled", "bob"]);
  await assert.rejects(as("").cancel(), { status: "UNAUTHENTICATED" });
  await assert.rejects(as("bob").open({ org: "", user: "" }), DENIED);
  await assert.rejects(as("eve").cancel(), DENIED);
  await assert.rejects(world.view(as("eve")), DENIED);
  await org.setRole({ user: "eve", role: "owner" });
  await as("eve").cancel();
  await as("bob").give({ to: "cy" });
  await assert.rejects(as("bob").cancel(), DENIED);
});

test("inspections are not checked, and a denial creates nothing", async (t) => {
  const { world, as } = await setUp(t);
  const other = world.get(Booking, "8", { caller: "eve" });
  await assert.rejects(other.cancel(), DENIED);
  await world.reload();
  assert.equal(await world.exists(other), false);
  assert.equal((await world.state(as("eve"))).user, "bob");
  assert.deepEqual(await world.entries(world.get(Org, "acme"), "members"), [{ key: "ann", value: "owner" }]);
});

test("one denial refuses a transaction", async (t) => {
  const { world } = await setUp(t);
  const both = (t: Transaction) => [t(Booking, "7").cancel(), t(Org, "acme").addGig()];
  await assert.rejects(world.transaction(both, { caller: "bob" }), DENIED);
  assert.deepEqual(await world.transaction(both, { caller: "ann" }), ["cancelled", 1]);
  assert.deepEqual(await world.transaction(both, { trusted: true }), ["cancelled", 2]);
});

test("a revocation ends only that user's watch", async (t) => {
  const { world, org, as } = await setUp(t);
  await assert.rejects(world.watch(as("bob"), "eve"), DENIED);
  const watchers = [await world.watch(as("ann")), await world.watch(as({ name: "cy", claims: { for: "bob" } }))];
  await world.move();
  await org.setRole({ user: "ann", role: "" });
  await world.advance(5000);
  assert.deepEqual(
    watchers.map(({ error }) => error?.status),
    ["PERMISSION_DENIED", undefined],
  );
  await assert.rejects(as("ann").cancel(), DENIED);
  assert.deepEqual((await world.state(as(""))).seen, ["ann", "cy"]);
  for (const watcher of watchers) await watcher.close();
});

test("task output has its own rule", async (t) => {
  const { world, as } = await setUp(t);
  await as("bob").print();
  await world.advance(1000);
  assert.deepEqual(await world.output(as("bob")), [{ name: "print", label: "", items: ["ticket"] }]);
  await assert.rejects(world.output(as("ann")), DENIED);
});

test("an exception in roles reaches the test", async (t) => {
  class Broken extends Org {
    static override access = policy(this, { roles: () => assert.fail("a bug"), calls: { addGig: "owner" } });
  }
  const world = new World(Broken);
  t.after(() => world.close());
  await assert.rejects(world.get(Broken, "1", { caller: "ann" }).addGig(), /a bug/);
});

test("many callers get their roles from one table at once", async (t) => {
  const { world } = await setUp(t);
  const names = [...Array.from({ length: 40 }, (_, i) => `user${i}`), "ann"];
  const calls = names.map((caller) => world.get(Booking, "7", { caller }).cancel());
  for (const call of calls.slice(0, -1)) await assert.rejects(call, DENIED);
  assert.equal(await calls.at(-1), "cancelled");
});

test("the example of docs/guides/testing.md", async (t) => {
  const world = new World(Org, Booking);
  t.after(() => world.close());
  const org = world.get(Org, "acme", { trusted: true });
  await org.setRole({ user: "ann", role: "owner" });
  await world.get(Booking, "7", { trusted: true }).open({ org: "acme", user: "bob" });

  const booking = world.get(Booking, "7", { caller: "ann" });
  const watcher = await world.watch(booking);
  await org.setRole({ user: "ann", role: "" });
  await world.advance(5000);
  assert.equal(watcher.error?.status, "PERMISSION_DENIED");
});

test("a missing await or a clock read reaches the test", async () => {
  const isOwner = async () => false;
  for (const [act, error] of [
    [isOwner, /`await` is missing/],
    [() => Date.now(), /cannot read the time/],
  ] as [() => unknown, RegExp][]) {
    class Careless extends Org {
      static override access = policy(this, {
        roles: (): string => (act() ? "owner" : ""),
        calls: { addGig: "owner" },
      });
    }
    await using world = new World(Careless);
    await assert.rejects(world.get(Careless, "1", { caller: "ann" }).addGig(), error);
  }
});

test("the example of the reference", async () => {
  const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
  const [, block] = /^```ts\n(.*?)^```$/ms.exec(read("../../docs/reference/policies.md"))!;
  assert.ok(read("tests/policy/example.ts").endsWith(block!));

  await using world = new World(Org, example.Booking);
  const org = world.get(Org, "acme", { trusted: true });
  await org.setRole({ user: "ann", role: "owner" });
  await org.setRole({ user: "cy", role: "staff" });
  const as = (caller: string) => world.get(example.Booking, "7", { caller });
  await world.put(as("bob"), { user: "bob", orgId: "acme" });
  await world.watch(as("cy"));
  await assert.rejects(world.watch(as("eve")), DENIED);
  await assert.rejects(as("cy").cancel(), DENIED);
  for (const name of ["ann", "bob"]) await as(name).cancel();
  assert.equal((await world.state(as("bob"))).cancelled, true);
});
