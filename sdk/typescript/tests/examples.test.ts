/** The examples, in worlds. tests/web/seats.mjs has the seats' page, in browsers. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { World } from "troupe/test";
import { Show } from "../examples/seats/app.ts";
import { needs } from "./node.ts";

const read = (file: string) => readFileSync(new URL(file, import.meta.url), "utf8");

test("a seat that nobody buys is free again", needs("troupe-world"), async () => {
  const world = new World(Show);
  const show = world.get(Show, "tempest");
  await show.hold({ seat: "C7", guest: "Ann" });
  await world.advance(60_000);
  await show.hold({ seat: "C8", guest: "Ben" });
  await assert.rejects(show.hold({ seat: "C7", guest: "Ben" }), {
    status: "ALREADY_EXISTS",
    message: "Ann was faster",
  });
  await world.advance(60_000);
  await show.hold({ seat: "C7", guest: "Ben" });
  await assert.rejects(show.buy({ guest: "Ann" }), { status: "FAILED_PRECONDITION" });
  assert.deepEqual((await show.buy({ guest: "Ben" })).sort(), ["C7", "C8"]);
  await world.advance(3_600_000);
  assert.deepEqual(await world.view(show), { C7: { guest: "Ben" }, C8: { guest: "Ben" } });
});

test("pages may send anything", needs("troupe-world"), async () => {
  const show = new World(Show).get(Show, "tempest");
  const wishes = [
    { seat: "I1", guest: "Ann" },
    { seat: "A13", guest: "Ann" },
    { seat: "__proto__", guest: "Ann" },
    { seat: "A1" },
    { seat: "A1", guest: "x".repeat(21) },
  ];
  for (const wish of wishes) await assert.rejects(show.hold(wish as any), { status: "INVALID_ARGUMENT" });
  await show.release({ seat: "constructor", guest: "Ann" });
});

test("README.md shows the seats as they are", () => {
  const [, shown] = /^```ts\n(.*?)^```$/ms.exec(read("../../../README.md"))!;
  assert.ok(read("../examples/seats/app.ts").includes(shown!));
});
