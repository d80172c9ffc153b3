/** The accounts of the login example, in virtual time. tests/integration has its server. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "troupe/test";
import { Account } from "../examples/login/accounts.ts";
import { needs } from "./node.ts";

const DAY = 24 * 3600_000;

test("the brake grows, and is forgotten", needs("troupe-world"), async () => {
  const world = new World(Account);
  const nobody = world.get(Account, "nobody", { trusted: true });
  for (let i = 0; i < 5; i++) assert.equal(await nobody.attempt(), "");
  for (const wait of [30, 60, 120, 240, 480, 900, 900]) {
    await world.advance(wait * 1000 - 2000);
    await assert.rejects(nobody.attempt(), /Too many tries/);
    await world.advance(2000);
    await nobody.attempt();
  }
  await world.advance(DAY + 1000);
  for (let i = 0; i < 5; i++) await nobody.attempt();
});

test("sessions end, and make room", needs("troupe-world"), async () => {
  const world = new World(Account);
  const ann = world.get(Account, "ann", { trusted: true });
  await ann.create({ password: "hash" });
  for (let i = 0; i <= 20; i++) {
    await ann.begin({ session: `s${i}` });
    await world.advance(1000);
  }
  await assert.rejects(ann.check({ session: "s0" }), /not logged in/);
  await world.advance(13 * DAY);
  await ann.check({ session: "s1" });
  await world.advance(DAY);
  await assert.rejects(ann.check({ session: "s20" }), /not logged in/);
  assert.equal(await ann.attempt(), "hash");
});
