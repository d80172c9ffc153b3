import assert from "node:assert/strict";
import { test } from "node:test";
import { app, DAY, MINUTE, openMarket } from "./market.ts";

const denied = { status: "PERMISSION_DENIED" };

test("an invitation admits one person, and a former member can do nothing", async () => {
  const { gig, org, user, world } = await openMarket();
  const invitation = (await org().invite())!;
  await org("ann").join({ invitation });
  await assert.rejects(org("bob").join({ invitation }), denied);
  assert.deepEqual((await world.state(user("ann"))).orgs, [{ org: "club", name: "The Club" }]);

  const known = (await org("ann").invite())!;
  await org().remove({ user: "ann" });
  assert.deepEqual((await world.state(user("ann"))).orgs, []);
  const ann = org("ann");
  await assert.rejects(ann.join({ invitation: known }), denied);
  await assert.rejects(ann.invite(), denied);
  await assert.rejects(ann.remove({ user: "olga" }), denied);
  await assert.rejects(ann.callOff({ gig }), denied);
  await assert.rejects(ann.announce({ title: "Mine", startsAt: Date.UTC(2031, 0), cents: 100, seats: 1 }), denied);
  await assert.rejects(ann.create({ name: "Mine" }), { status: "ALREADY_EXISTS" });
});

test("users cannot write their own tickets, or mark a seat", async () => {
  const { world, gig, checkout, user } = await openMarket();
  const order = await checkout("ann", 1);
  await assert.rejects(user("ann").addTicket({ order: "mine" }), denied);
  await assert.rejects(user("ann").updateTicket({ order, status: "paid" }), denied);
  await assert.rejects(world.get(app.Gig, gig, { caller: "ann" }).mark({ seat: 1, as: "sold" }), denied);
});

test("the digest goes to a verified address on Mondays, until it is stopped", async (t) => {
  const { world, user } = await openMarket();
  const mails: { to: string; text: string }[] = [];
  t.mock.method(globalThis, "fetch", (_url: string, { body }: { body: string }) => {
    mails.push(JSON.parse(body));
    return Promise.resolve({ ok: true, json: () => Promise.resolve({}) });
  });
  const login = (email_verified: boolean) =>
    world.get(app.User, "ann", { caller: { name: "ann", claims: { email: "ann@example.org", email_verified } } });
  await assert.rejects(login(false).startDigest({ zone: "Europe/Berlin" }), /verified/);
  await login(true).startDigest({ zone: "Europe/Berlin" });
  assert.equal((await world.reminders(user("ann")))[0]!.at, Date.parse("2030-01-07T08:00+01:00"));
  await world.advance(14 * DAY);
  await user("ann").stopDigest();
  await world.advance(14 * DAY);
  assert.equal(mails.length, 2);
  assert.equal(mails[0]!.to, "ann@example.org");
  assert.match(mails[0]!.text, /Jazz, Thursday,? 31 January 2030 at 13:00/);
});

test("a deleted account leaves no name behind, and its tickets are still refunded", async () => {
  const { world, gig, org, buy, checkout, user, seat, refunds } = await openMarket({ seats: 80 });
  await org("ann").join({ invitation: (await org().invite())! });
  const orders = [await checkout("ann", 80)];
  for (let number = 1; number <= 70; number++) orders.push(await buy("ann", number));

  world.stubTask(app.forgetOrders, () => Promise.reject(new Error("no database")));
  await user("ann").close();
  await user("ann").close();
  await world.advance(10 * MINUTE);
  await assert.rejects(checkout("ann", 79), /being deleted/);
  world.stubTask(app.forgetOrders, app.forgetOrders.run);
  await world.advance(2 * MINUTE);
  for (const order of orders) assert.equal((await world.state(world.get(app.Order, order))).buyer, null);
  assert.deepEqual((await world.view(org()))?.members, [{ user: "olga", name: "olga" }]);
  assert.deepEqual([await seat(1), await seat(80)], ["sold", "free"]);

  await org().callOff({ gig });
  await world.advance(MINUTE);
  assert.equal(refunds.length, 70);
  assert.equal(await world.exists(user("ann")), false);
});

test("a message that arrives after the deletion does not bring the account back", async () => {
  const { world, checkout, pay, user } = await openMarket();
  const order = await checkout("ann", 1);
  await world.delay(3000, user("ann"));
  await pay(order);
  await user("ann").close();
  await world.advance(MINUTE);
  assert.equal(await world.exists(user("ann")), false);
  assert.deepEqual(await world.outbox(world.get(app.Order, order)), []);
});

test("the last member cannot leave while gigs are on sale", async () => {
  const { world, gig, org, user } = await openMarket();
  await assert.rejects(user("olga").close(), /needs a member/);
  await org().callOff({ gig });
  await user("olga").close();
  await world.advance(MINUTE);
  assert.equal(await world.exists(user("olga")), false);
});
