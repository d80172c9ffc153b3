/** Queries in a world, which runs the node's own code. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Page } from "troupe";
import { World } from "troupe/test";
import { needs } from "../node.ts";
import { Club, listStarts, Show } from "./kinds.ts";

const WORLD = needs("troupe-world");
const DENIED = { status: "PERMISSION_DENIED" };
const ids = (page: Page | undefined) => page?.rows.map(({ id }) => id).join("");

async function open(t: TestContext): Promise<World> {
  const world = new World({ tasks: { listStarts } }, Club, Show);
  t.after(() => world.close());
  for (const [id, at] of Object.entries({ a: 3, b: 1, c: 2 }))
    await world.get(Show, id).set({ city: "rome", club: id, title: id, starts: new Date(at), fans: new Set([id]) });
  return world;
}

test("bounds, pages and values", WORLD, async (t) => {
  const world = await open(t);
  const query = (options: object) => world.query(Show, "byCity", { eq: "rome", ...options });
  const first = await query({ limit: 1 });
  assert.deepEqual(first.rows, [{ id: "b", value: { starts: new Date(1), loud: "B" } }]);
  const rest = await query({ after: first.next });
  assert.deepEqual([ids(rest), rest.next], ["ca", null]);
  assert.equal(ids(await query({ from: new Date(2), reverse: true })), "ac");
  assert.equal(ids(await query({ from: null, to: [new Date(2), "d"] })), "bc");
});

test("a wrong option is refused, and never lists other groups", WORLD, async (t) => {
  const world = await open(t);
  const query = (options: object) => world.query(Show, "byCity", { eq: "rome", ...options });
  const wrong = {
    eq: [undefined, null, "", ["rome"], 1.5, "x".repeat(256), "\ud800"],
    from: [NaN, new Date(NaN), {}, [1, 2, 3]],
    limit: [0, 1001, NaN, "5"],
    after: ["?", 7],
  };
  for (const [name, values] of Object.entries(wrong))
    for (const value of values) await assert.rejects(query({ [name]: value }), { status: "INVALID_ARGUMENT" }, name);
  await assert.rejects(query({ cursor: "a" }), /use `after`/);
  await assert.rejects(query({ city: "oslo" }), /unknown query option `city`/);
  await assert.rejects(world.query("show", "by_city/rome"), /not a valid index name/);
});

test("imports, stored states and deletions reach the index", WORLD, async (t) => {
  const world = await open(t);
  await world.importState(world.get(Show, "d"), { city: "rome", title: "d" });
  await world.put(world.get(Show, "e"), { city: "rome", title: "e" });
  await world.get(Show, "b").erase();
  await world.crash();
  assert.equal(ids(await world.query(Show, "byCity", { eq: "rome" })), "deca");
});

test("the policy decides for callers, but not for tasks", WORLD, async (t) => {
  const world = await open(t);
  assert.equal(ids(await world.query(Show, "byFan", { eq: "a", caller: "a" })), "a");
  await assert.rejects(world.query(Show, "byFan", { eq: "a", caller: "b" }), DENIED);
  await assert.rejects(world.query(Show, "all", { caller: "a" }), DENIED);
  assert.equal(ids(await world.query(Show, "all", { trusted: true })), "abc");
  const club = world.get(Club, "a", { trusted: true });
  await club.count();
  assert.deepEqual((await world.state(club)).starts, [new Date(3)]);
});

test("a live query follows changes until its role is revoked", WORLD, async (t) => {
  const world = await open(t);
  const club = world.get(Club, "a", { trusted: true });
  const watch = () => world.watchQuery(Show, "byClub", { eq: "a", caller: "ann" });
  await assert.rejects(watch(), DENIED);
  await club.setOwner("ann");
  const watcher = await watch();
  assert.equal(ids(watcher.page), "a");
  await world.get(Show, "c").set({ club: "a" });
  await world.advance(500);
  assert.equal(ids(watcher.page), "ac");
  await club.setOwner("bob");
  await world.advance(5000);
  assert.deepEqual([watcher.error?.status, watcher.page], [DENIED.status, undefined]);
});
