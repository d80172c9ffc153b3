/** Reads by prefix, on a node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Entity, table, type TableRange } from "../../src/index.ts";
import { World } from "../../src/test/index.ts";

class Index extends Entity {
  static override calls = { run: "durable" } as const;
  keys = table<number>();
  async run({ add, ranges }: { add: string[]; ranges: TableRange[] }) {
    for (const key of add) this.keys.set(key, 1);
    const found: string[][] = [];
    for (const range of ranges) {
      const both = [...(await this.keys.first(1000, range)), ...(await this.keys.last(1, range))];
      found.push(both.map(({ key }) => key));
    }
    return found;
  }
}

const order = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));

test("a prefix selects exactly the keys that start with it, stored or just written", async () => {
  const edges = ["", "\0", "a", "b", "\x7f", "\x80", "\ud7ff", "\ue000", "\uffff", "\u{10000}", "\u{10ffff}"];
  const short = edges.flatMap((a) => edges.map((b) => a + b));
  const long = ["a" + "\u{10ffff}".repeat(127) + "\uffff", "b".repeat(511) + "\x7f", "b".repeat(510) + "c"];
  const keys = [...new Set([...short, ...long])].sort(order);
  const ranges: TableRange[] = [
    ...keys.map((prefix) => ({ prefix })),
    ...edges.flatMap((bound) => [
      { prefix: "a", after: `a${bound}` },
      { prefix: "a", before: `a${bound}` },
      { prefix: "b", after: bound, before: "\x7f" },
    ]),
  ];
  const expected = ranges.map(({ prefix, after, before }) => {
    const all = keys.filter(
      (key) =>
        key.startsWith(prefix!) &&
        (after == null || order(key, after) > 0) &&
        (before == null || order(key, before) < 0),
    );
    return [...all, ...all.slice(-1)];
  });
  const world = new World(Index);
  const index = world.get(Index, "a");
  assert.deepEqual(await index.run({ add: keys, ranges }), expected);
  await world.reload();
  assert.deepEqual(await index.run({ add: [], ranges }), expected);
  await world.close();
});
