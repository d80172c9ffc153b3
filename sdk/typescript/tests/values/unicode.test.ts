/** Lone surrogates: they are found, and a worker replaces them in the error messages and logs that it sends. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { isWellFormed, toWellFormed } from "../../src/unicode.ts";
import { Node } from "../node.ts";

const KIND = String.raw`
import { Entity, Refused } from "${new URL("../../dist/index.js", import.meta.url).href}";

export class Cut extends Entity {
  static calls = { refuses: "durable", refusesLater: "durable", fails: "durable", logs: "durable" };
  refuses() { throw new Refused("ABORTED", "a\ud83c"); }
  refusesLater() { this.refuse(7, new Refused("ABORTED", "b\ud83c")); }
  fails() { throw new Error("c\ud83c"); }
  logs() { console.log("d\ud83c"); }
}`;

test("both functions agree with a round trip through UTF-8", () => {
  const units = ["", "a", "\ud7ff", "\ud800", "\udbff", "\udc00", "\udfff", "\ue000"];
  for (const text of units.flatMap((a) => units.flatMap((b) => units.map((c) => a + b + c)))) {
    const expected = Buffer.from(text).toString();
    assert.equal(toWellFormed(text), expected);
    assert.equal(isWellFormed(text), text === expected, JSON.stringify(text));
  }
});

test("a worker replaces lone surrogates in refusals, failures and logs", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "troupe-"));
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "cut.mjs"), KIND);
  const node = await Node.start(join(folder, "cut.mjs"));
  t.after(() => node.close());

  assert.deepEqual(await node.call("cut/a", "refuses"), ["refused", "ABORTED", "a\ufffd", {}]);
  assert.deepEqual((await node.call("cut/a", "refuses_later"))[3], [["refuse", 7, "ABORTED", "b\ufffd", {}]]);
  assert.match((await node.call("cut/a", "fails"))[1], /^Error: c\ufffd/);
  await node.call("cut/a", "logs");
  assert.equal(node.logs.at(-1)?.[2], "d\ufffd");
});
