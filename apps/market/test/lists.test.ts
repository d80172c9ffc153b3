import assert from "node:assert/strict";
import { test } from "node:test";
import { app, DAY, MINUTE, openMarket } from "./market.ts";

test("a city's gigs are listed by date while they are on sale", async () => {
  const { world, org, programme } = await openMarket();
  const berlin = await world.watchQuery(app.Gig, "byCity", { eq: "Berlin" });
  const titles = () => berlin.page?.rows.map(({ value }) => value.title);
  const announce = async (title: string, city: "Berlin" | "Paris", days: number) =>
    org().announce({ title, city, startsAt: (await world.now()) + days * DAY, cents: 100, seats: 1 });
  await announce("Late", "Berlin", 9);
  await announce("Abroad", "Paris", 5);
  const gig = await announce("Soon", "Berlin", 1);
  await world.advance(1000);
  assert.deepEqual(titles(), ["Soon", "Late"]);
  assert.deepEqual(await programme(), ["Soon", "Abroad", "Late", "Jazz"]);
  await org().callOff({ gig });
  await world.advance(1000);
  assert.deepEqual(titles(), ["Late"]);
});

test("the sales have only paid orders, and a removed member loses them", async () => {
  const { world, org, checkout, buy } = await openMarket();
  await org("ann").join({ invitation: (await org().invite())! });
  const sales = await world.watchQuery(app.Order, "sales", { eq: "club", caller: "ann" });
  await checkout("zoe", 1);
  const order = await buy("zoe", 2);
  await world.advance(1000);
  assert.equal(sales.page?.rows.map(({ id }) => id).join(), order);
  await org().remove({ user: "ann" });
  await world.advance(5000);
  assert.deepEqual([sales.error?.status, sales.page], ["PERMISSION_DENIED", undefined]);
});

test("the lists include what the release without indexes has stored", async () => {
  const { world, user, programme, tickets } = await openMarket();
  const gig = { id: "Old", org: "club", by: "The Club", title: "Old", startsAt: Date.UTC(2199, 0), cents: 100 };
  for (const listing of [gig, { ...gig, id: "Off" }, { ...gig, id: "Past", startsAt: 1 }]) {
    const state = { org: "club", listing, isOff: listing.id === "Off", seats: ["sold"] };
    await world.put(world.get(app.Gig, listing.id), state, { version: 1 });
  }
  const saved = { order: "1", gig, seat: 1, status: "paid", heldUntil: 0 };
  await world.put(world.get(app.Order, "1"), { org: "club", saved, buyer: "zoe", payment: "p" }, { version: 1 });
  await world.put(user("zoe"), { revision: 3, holds: new Set(), orgs: [], digestTo: null, isClosing: false });

  assert.deepEqual(await programme(), ["Jazz", "Old"]);
  assert.deepEqual(await tickets("zoe"), [{ id: "1", value: { summary: { gig, seat: 1, status: "paid" } } }]);
  await user("zoe").close();
  await world.advance(MINUTE);
  assert.deepEqual([await tickets("zoe"), await world.exists(user("zoe"))], [[], false]);
});
