import assert from "node:assert/strict";
import { test } from "node:test";
import { app, DAY, MINUTE, openMarket, webhookOf } from "./market.ts";

test("a paid seat is sold once and booked once, whatever is repeated", async () => {
  const { world, checkout, pay, ticket, seat, totals } = await openMarket();
  const order = await checkout("ann", 7);
  assert.match((await ticket("ann", order)).payUrl!, /\/pay\//);
  await assert.rejects(checkout("bob", 7), { status: "ALREADY_EXISTS" });

  await world.lose(app.Ledger);
  await pay(order);
  await world.crash();
  await pay(order);
  const second = webhookOf(order, "paid", undefined, "another-payment");
  await assert.rejects(world.get(app.Order, order).webhook(second), { status: "FAILED_PRECONDITION" });
  await world.advance(60 * MINUTE);
  assert.equal((await ticket("ann", order)).status, "paid");
  assert.equal(await seat(7), "sold");
  assert.deepEqual(await totals(), { sale: 2500, refund: 0 });
});

test("a hold lasts 15 minutes, and a later payment is refunded", async () => {
  const { world, checkout, pay, buy, ticket, seat, totals, refunds } = await openMarket();
  const order = await checkout("ann", 7);
  await world.advance(14 * MINUTE);
  assert.equal(await seat(7), "held");
  await world.advance(2 * MINUTE);
  await buy("bob", 7);

  await pay(order);
  await pay(order);
  assert.equal((await ticket("ann", order)).status, "refunded");
  assert.equal(await seat(7), "sold");
  assert.deepEqual(refunds, [`pay-${order}`]);
  assert.deepEqual(await totals(), { sale: 5000, refund: 2500 });
});

test("a webhook may overtake the task that creates the payment, even if that task fails", async () => {
  const { world, buy, ticket, seat } = await openMarket();
  world.stubTask(app.createPayment, () => Promise.reject(new Error("the reply was lost")));
  const order = await buy("ann", 7);
  await world.advance(20 * MINUTE);
  assert.equal((await ticket("ann", order)).status, "paid");
  assert.equal(await seat(7), "sold");
});

test("a forged or misdirected webhook changes nothing", async () => {
  const { world, checkout, seat, totals } = await openMarket();
  const id = await checkout("ann", 7);
  const order = world.get(app.Order, id);
  await assert.rejects(order.webhook(webhookOf(id, "paid", "a guess")), { status: "PERMISSION_DENIED" });
  await assert.rejects(order.webhook(webhookOf("another")), { status: "PERMISSION_DENIED" });
  await assert.rejects(order.webhook({ event: "{}", signature: "" }), { status: "INVALID_ARGUMENT" });
  await assert.rejects(world.get(app.Order, "another").webhook(webhookOf("another")), { status: "NOT_FOUND" });
  assert.equal(await seat(7), "held");
  assert.deepEqual(await totals(), { sale: 0, refund: 0 });
});

test("a declined card or an unreachable provider frees the seat", async () => {
  const { world, checkout, tickets, seat } = await openMarket();
  const declined = await checkout("ann", 1);
  await world.get(app.Order, declined).webhook(webhookOf(declined, "declined"));
  world.stubTask(app.createPayment, () => Promise.reject(new Error("no answer")));
  await checkout("ann", 2);
  await world.advance(5 * MINUTE);
  const reasons = (await tickets("ann")).map(({ value }) => value.summary.reason);
  assert.deepEqual(reasons.sort(), ["declined", "unavailable"]);
  assert.deepEqual([await seat(1), await seat(2)], ["free", "free"]);
});

test("only the buyer can cancel, and only before paying", async () => {
  const { world, checkout, buy, seat } = await openMarket();
  const [held, paid] = [await checkout("ann", 1), await buy("ann", 2)];
  const cancel = (order: string, caller: string) => world.get(app.Order, order, { caller }).cancel();
  await assert.rejects(cancel(held, "bob"), { status: "PERMISSION_DENIED" });
  await assert.rejects(cancel(held, "olga"), { status: "PERMISSION_DENIED" });
  await assert.rejects(cancel(paid, "ann"), { status: "FAILED_PRECONDITION" });
  await cancel(held, "ann");
  assert.deepEqual([await seat(1), await seat(2)], ["free", "sold"]);
});

test("a released order cannot free the seat of the next buyer", async () => {
  const { world, checkout, buy, seat } = await openMarket();
  const id = await checkout("ann", 7);
  const order = world.get(app.Order, id, { caller: "ann" });
  await order.cancel();
  await buy("bob", 7);
  await order.cancel();
  await order.webhook(webhookOf(id, "declined"));
  assert.equal(await seat(7), "sold");
});

test("expired holds do not count against the buyer", async () => {
  const { world, checkout, seat } = await openMarket();
  for (const number of [1, 2, 3, 4]) await checkout("ann", number);
  await world.advance(16 * MINUTE);
  await checkout("ann", 5);
  assert.equal(await seat(5), "held");
});

test("a checkout happens whole or not at all", async () => {
  const { world, checkout, tickets, seat } = await openMarket();
  await world.failEachParticipant(
    () => checkout("ann", 1),
    async () => assert.deepEqual([await seat(1), await tickets("ann")], ["free", []]),
  );
  for (const number of [2, 3, 4]) await checkout("ann", number);
  await assert.rejects(checkout("ann", 5), /4 held seats/);
  assert.equal(await seat(5), "free");
  await assert.rejects(checkout("bob", 11), { status: "NOT_FOUND" });
});

test("calling off refunds hundreds of holders, and those who pay afterwards", async () => {
  const { world, gig, org, checkout, pay, buy, totals, refunds, programme } = await openMarket({ seats: 300 });
  for (let seat = 1; seat <= 200; seat++) await buy(`fan-${seat % 20}`, seat);
  const unpaid = await checkout("ann", 201);

  await org().callOff({ gig });
  await assert.rejects(checkout("bob", 202), /no longer on sale/);
  await pay(unpaid);
  await world.advance(2000);
  await world.crash();
  await world.advance(MINUTE);
  assert.deepEqual([refunds.length, new Set(refunds).size], [201, 201]);
  assert.deepEqual(await totals(), { sale: 201 * 2500, refund: 201 * 2500 });
  assert.deepEqual(await world.reminders(world.get(app.Gig, gig)), []);
  assert.deepEqual(await programme(), []);
});

test("a refund outlasts a day without the provider", async () => {
  const { world, gig, org, buy, totals } = await openMarket();
  await buy("ann", 1);
  world.stubTask(app.refundPayment, () => Promise.reject(new Error("no answer")));
  await org().callOff({ gig });
  await world.advance(DAY);
  assert.deepEqual(await totals(), { sale: 2500, refund: 0 });
  world.stubTask(app.refundPayment, () => Promise.resolve());
  await world.advance(120 * MINUTE);
  assert.deepEqual(await totals(), { sale: 2500, refund: 2500 });
});

test("all requests for one refund have the same idempotency key", async (t) => {
  const { world, gig, org, buy } = await openMarket({ stubsRefunds: false });
  const keys: (string | undefined)[] = [];
  t.mock.method(globalThis, "fetch", (_url: string, { headers }: { headers: Record<string, string> }) => {
    keys.push(headers["Idempotency-Key"]);
    return Promise.reject(new Error("the reply was lost"));
  });
  const order = await buy("ann", 1);
  await org().callOff({ gig });
  await world.advance(180 * MINUTE);
  assert.ok(keys.length > 10, "a second task has started");
  assert.deepEqual(new Set(keys), new Set([`refund-pay-${order}`]));
});

test("sales close when the gig starts", async () => {
  const { world, checkout, programme } = await openMarket();
  assert.equal((await programme()).length, 1);
  await world.advance(30 * DAY + MINUTE);
  assert.deepEqual(await programme(), []);
  await assert.rejects(checkout("ann", 1), /no longer on sale/);
});
