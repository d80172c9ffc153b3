/** Tests the kind `sample` in a World: a simulated node with a virtual clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { World } from "troupe/test";
import { Sample } from "./app.ts";

test("only the author can remove a message", async () => {
  const world = new World(Sample);
  const ann = world.get(Sample, "1", { caller: "ann" });
  const bob = world.get(Sample, "1", { caller: "bob" });
  const id = await ann.post({ text: "hello" });
  await world.crash(); // restarts the node; saved state survives
  await assert.rejects(bob.remove({ id }), { status: "PERMISSION_DENIED" });
  await ann.remove({ id });
  await assert.rejects(ann.remove({ id }), { status: "NOT_FOUND" });
});

test("the policy requires a login", async () => {
  const world = new World(Sample);
  const anonymous = world.get(Sample, "1");
  await assert.rejects(anonymous.post({ text: "hello" }), { status: "UNAUTHENTICATED" });
  await assert.rejects(world.view(anonymous), { status: "UNAUTHENTICATED" });
});
