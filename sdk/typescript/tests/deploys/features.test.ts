/** A worker serves only a node that has the features of 0.5. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { Node } from "../node.ts";

const APP = `
import { Entity } from "troupe";
export class A extends Entity { static calls = { one: "read" }; one() { return 1; } }`;

async function launch(t: TestContext, ...options: string[]): Promise<Node> {
  const node = new Node();
  await node.listen();
  writeFileSync(join(node.folder, "app.mjs"), APP);
  node.launch([join(node.folder, "app.mjs"), ...options]);
  t.after(() => node.close());
  return node;
}

test("serves a node with an unknown feature", async (t) => {
  const node = await launch(t);
  await node.accept(["history", "unknown"]);
  assert.equal((await node.call("a/1", "one"))[1], 1);
});

test("exits and names the version", async (t) => {
  const node = await launch(t, "--reconnect");
  await node.accept(["view", "tasks", "transactions"]);
  assert.equal(await node.exit(), 1);
  assert.match(node.printed, /needs Troupe 0\.5 or later/);
});
