/** The version of a worker's code, and a worker that replaces itself. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { Node } from "../node.ts";

const APP = `
import { Entity } from "troupe";
import { N } from "./part.ts";
export class A extends Entity { static calls = { n: "read" }; n(): number { return N; } }`;

function write(node: Node, n: number): void {
  writeFileSync(join(node.folder, "part.ts"), `export const N: number = ${n};`);
}

async function start(t: TestContext, type: string, n: number): Promise<Node> {
  const node = new Node();
  await node.listen();
  node.makeProject(type);
  writeFileSync(join(node.folder, "app.ts"), APP);
  write(node, n);
  node.launch([join(node.folder, "app.ts")]);
  t.after(() => node.close());
  await node.accept(["history", "stale"]);
  return node;
}

test("the code depends on the content of imported files, not on paths or the module system", async (t) => {
  const { hello } = await start(t, "module", 1);
  assert.equal((await start(t, "commonjs", 1)).hello.code, hello.code);
  assert.notEqual((await start(t, "module", 2)).hello.code, hello.code);
});

test("reports an edit, and keeps serving if its successor hangs", async (t) => {
  const node = await start(t, "module", 1);
  writeFileSync(join(node.folder, "part.ts"), "export const N = await new Promise(() => setInterval(() => {}, 1000));");
  assert.deepEqual(await node.receive("stale"), [true]);
  node.send({ reload: [100] });
  assert.deepEqual(await node.receive("reloaded"), ["the new worker did not start within worker-wait"]);
  assert.equal((await node.call("a/1", "n"))[1], 1);
  write(node, 1);
  assert.deepEqual(await node.receive("stale"), [false]);
});
