import assert from "node:assert/strict";
import { test } from "node:test";
import { app, openMarket } from "./market.ts";

const denied = { status: "PERMISSION_DENIED" };

/** Ann is a member of Olga's club, and Zoe has bought seat 1. */
async function openClub() {
  const market = await openMarket();
  await market.org("ann").join({ invitation: (await market.org().invite())! });
  return { ...market, order: await market.buy("zoe", 1) };
}
type Club = Awaited<ReturnType<typeof openClub>>;

/** Returns every request that needs the role `member`. */
function membersOnly({ world, org, gig, order }: Club, caller: string): (() => Promise<unknown>)[] {
  const ledger = world.get(app.Ledger, "club", { caller });
  return [
    () => world.view(org(caller)),
    () => world.watch(org(caller)),
    () => world.view(ledger),
    () => world.watch(ledger),
    () => ledger.page({}),
    () => world.query(app.Order, "sales", { eq: "club", caller }),
    () => world.watchQuery(app.Order, "sales", { eq: "club", caller }),
    () => world.view(world.get(app.Order, order, { caller })),
    () => world.watch(world.get(app.Order, order, { caller })),
    () => world.get(app.Gig, gig, { caller }).orderOf({ seat: 1 }),
    () => org(caller).invite(),
    () => org(caller).announce({ title: "Mine", startsAt: Date.UTC(2031, 0), cents: 100, seats: 1 }),
    () => org(caller).callOff({ gig }),
    () => org(caller).remove({ user: "olga" }),
  ];
}

async function assertShutOut(club: Club, caller: string) {
  for (const request of membersOnly(club, caller)) await assert.rejects(request, denied, String(request));
}

test("a member reaches the organisation, its ledger, its gigs and their orders", async () => {
  for (const request of membersOnly(await openClub(), "ann")) await request();
});

test("a stranger sees only what is public", async () => {
  const club = await openClub();
  const { world, gig } = club;
  await assertShutOut(club, "bob");
  const account = world.get(app.User, "zoe", { caller: "bob" });
  for (const caller of ["bob", "ann"]) {
    await assert.rejects(world.query(app.Order, "mine", { eq: "zoe", caller }), denied);
    await assert.rejects(club.ticket(caller, club.order), denied);
  }
  await assert.rejects(account.close(), denied);
  await assert.rejects(world.view(account), denied);
  assert.equal((await world.view(world.get(app.Gig, gig)))?.seats[0], "sold");
  await assert.rejects(world.get(app.Gig, gig).checkout({ seat: 2 }), { status: "UNAUTHENTICATED" });
});

test("a member of another organisation is a stranger, also with the club's ids", async () => {
  const club = await openClub();
  const rival = club.world.get(app.Org, "rival", { caller: "bob" });
  await rival.create({ name: "Rival" });
  await assertShutOut(club, "bob");
  await assert.rejects(rival.callOff({ gig: club.gig }), { status: "NOT_FOUND" });
  await assert.rejects(rival.remove({ user: "ann" }), { status: "NOT_FOUND" });
});

test("a removed member loses the organisation's methods at once, and the rest within five seconds", async () => {
  const club = await openClub();
  const { world, org } = club;
  const watcher = await world.watch(world.get(app.Ledger, "club", { caller: "ann" }));
  await org("olga").remove({ user: "ann" });
  await assert.rejects(org("ann").invite(), { status: "PERMISSION_DENIED" });
  await world.advance(5000);
  assert.equal(watcher.error?.status, "PERMISSION_DENIED");
  await assertShutOut(club, "ann");
});

test("the views and the sales have no invitation, buyer or payment link", async () => {
  const { world, org, gig, order } = await openClub();
  assert.ok(!JSON.stringify(await world.view(org())).includes((await org().invite())!));
  const view = await world.view(world.get(app.Order, order, { caller: "zoe" }));
  const summary = { gig: (await world.view(world.get(app.Gig, gig))).listing, seat: 1, status: "paid" };
  assert.deepEqual(view, { ...summary, hasPayUrl: true });
  const { rows } = await world.query(app.Order, "sales", { eq: "club", caller: "ann" });
  assert.deepEqual(rows, [{ id: order, value: { summary } }]);
});

test("members reach what the release without policies has stored", async () => {
  const club = await openClub();
  const { world } = club;
  const without = (field: string, state: object) =>
    Object.fromEntries(Object.entries(state).filter(([name]) => name !== field));
  const [gig, order] = [world.get(app.Gig, club.gig), world.get(app.Order, club.order)];
  const { listing, seats } = await world.view(gig);
  await world.put(gig, { listing, seats, isOff: false });
  await world.put(order, without("org", await world.state(order)));
  await world.put(world.get(app.Ledger, "club"), { cents: { sale: 2500, refund: 0 } });
  await world.put(club.org(), without("hasLedger", await world.state(club.org())));

  await assertShutOut(club, "bob");
  assert.deepEqual(await world.view(world.get(app.Ledger, "club", { caller: "ann" })), { sale: 2500, refund: 0 });
  assert.equal((await world.view(world.get(app.Order, club.order, { caller: "ann" })))?.status, "paid");
  await assert.rejects(world.get(app.Gig, club.gig, { caller: "ann" }).orderOf({ seat: 2 }), /has no order/);
});
