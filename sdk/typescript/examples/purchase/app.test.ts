import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "troupe/test";
import { Team, Venue, Wallet } from "./app.ts";

async function setUp(cents: number) {
  const world = new World(Venue, Wallet, Team);
  await world.get(Wallet, "ann").add({ cents });
  const buy = (seat: string) => world.get(Venue, "42").buy({ seat, user: "ann", team: "7" });
  const read = () => world.transaction((t) => [t(Venue, "42").sold(), t(Wallet, "ann").balance(), t(Team, "7").left()]);
  return { world, buy, read };
}

test("a purchase changes all three entities, or none if one fails", async () => {
  const { world, buy, read } = await setUp(1000);
  const failed = new Set<string>();
  const ticket = await world.failEachParticipant(
    () => buy("A7"),
    async (entity) => {
      failed.add(entity);
      assert.deepEqual(await read(), [[], 1000, 2]);
      assert.deepEqual(await world.published(), []);
    },
  );
  assert.deepEqual([...failed].sort(), ["team/7", "venue/42", "wallet/ann"]);
  assert.deepEqual(ticket, { seat: "A7", cents: 900 });
  await world.crash();
  assert.deepEqual(await read(), [["A7"], 100, 1]);
});

test("the buyer learns which entity refused", async () => {
  const { world, buy, read } = await setUp(1000);
  await buy("A1");
  await assert.rejects(buy("A2"), { status: "FAILED_PRECONDITION", refusedBy: "wallet/ann" });
  await world.get(Wallet, "ann").add({ cents: 2000 });
  await buy("A2");
  await assert.rejects(buy("A3"), { status: "RESOURCE_EXHAUSTED", refusedBy: "team/7" });
  assert.deepEqual(await read(), [["A1", "A2"], 1200, 0]);
});
