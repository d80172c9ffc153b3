/** Tests the kind `sample` in a World: a simulated node with a virtual clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "troupe/test";
import { Sample } from "./app.ts";

test("the text survives a crash", async () => {
  const world = new World(Sample);
  const one = world.get(Sample, "1", { caller: "ann" });
  assert.equal(await one.write({ text: "hello" }), 1);
  await assert.rejects(one.write({ text: "" }), /must not be empty/);
  await world.crash(); // restarts the node; saved state survives
  assert.equal(await one.show(), "hello");
});

test("only the author sees the previous text", async () => {
  const world = new World(Sample);
  const ann = world.get(Sample, "1", { caller: "ann" });
  const bob = world.get(Sample, "1", { caller: "bob" });
  await bob.write({ text: "draft" });
  await ann.write({ text: "hello" });
  assert.equal(await ann.previous(), "draft");
  await assert.rejects(bob.previous(), { status: "PERMISSION_DENIED" });
});
