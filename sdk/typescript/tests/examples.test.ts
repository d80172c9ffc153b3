/** The examples, in worlds. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { World } from "troupe/test";
import { Balance, Order } from "../examples/saga.ts";
import "../examples/assistant/app.test.ts";
import { Venue } from "../examples/venue.ts";
import { needs } from "./node.ts";

const read = (file: string) => readFileSync(new URL(file, import.meta.url), "utf8");

const TRUSTED = { trusted: true };

test("README.md shows examples/venue.ts", () => {
  const [, shown] = /^```ts \S+\n(.*?)^```$/ms.exec(read("../../../README.md"))!;
  assert.equal(shown, read("../examples/venue.ts"));
});

test("the venue books a seat once", needs("troupe-world"), async () => {
  const world = new World(Venue);
  const opera = world.get(Venue, "opera", { caller: "ann" });
  assert.deepEqual(await opera.book({ seat: "A7", guest: "ann" }), { seat: "A7", guest: "ann" });
  await world.crash();
  await assert.rejects(opera.book({ seat: "A7", guest: "bob" }), { status: "ALREADY_EXISTS" });
});

for (const { name, price, lost, expected } of [
  { name: "completes despite lost messages", price: 9, lost: 2, expected: ["confirmed", 4, 41] },
  { name: "returns the item if the payment fails", price: 51, lost: 2, expected: ["cancelled", 5, 50] },
  { name: "refunds a payment after the deadline", price: 9, lost: 1800, expected: ["cancelled", 5, 50] },
]) {
  test(`the saga ${name}`, needs("troupe-world"), async () => {
    const world = new World(Order, Balance);
    const [order, tea, ann] = [
      world.get(Order, "17", TRUSTED),
      world.get(Balance, "tea", TRUSTED),
      world.get(Balance, "ann", TRUSTED),
    ];
    await tea.add({ amount: 5 });
    await ann.add({ amount: 50 });
    await world.lose(ann, lost);
    await order.place({ item: "tea", account: "ann", price });
    await world.crash();
    await world.advance(lost * 90_000); // about one attempt a minute, so 1,800 losses outlast the deadline
    const amounts = [(await world.state(tea)).amount, (await world.state(ann)).amount];
    assert.deepEqual([(await world.state(order)).status, ...amounts], expected);
  });
}
