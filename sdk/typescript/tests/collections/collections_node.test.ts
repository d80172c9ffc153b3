/** Tables and logs in a world, and in a worker process. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { transform } from "esbuild";
import { type Calls, Entity, log, type Range, table } from "troupe";
import { World } from "troupe/test";
import { read } from "../../src/values.ts";
import { needs, Node } from "../node.ts";
import { values } from "../random.ts";

// Written by commit 911d6b79, for a class with an array and a Map.
const OLD_STATE =
  '{"topic":"tea","messages":[{"text":"grüß 🎟","at":{"$date":"2001-09-09T01:46:40.000Z"}},' +
  '{"ids":{"$set":[{"$bigint":"7"},1152921504606846977]}},{"$$date":"no"},null],"seen":{"$map":[["__proto__",1],["",2]]}}';

class Chat extends Entity {
  static override calls = { say: "durable", page: "read", trim: "durable", end: "durable" } satisfies Calls<Chat>;
  static override version = 1;
  topic = "";
  messages = log<unknown>();
  seen = table<number>();
  async say({ id, items }: { id: string; items: unknown[] }) {
    if (await this.seen.has(id)) return;
    for (const item of items) this.seen.set(id, this.messages.push(item));
  }
  page(range?: Range) {
    return this.messages.last(100, range);
  }
  trim(before: number) {
    this.messages.trim(before);
  }
  end() {
    this.delete();
  }
}

const numbered = (items: unknown[]) => items.map((value, i) => ({ seq: i + 1, value }));

describe("in a world", needs("troupe-world"), () => {
  test("entries round-trip through repeats, moves and crashes", async () => {
    const world = new World(Chat);
    const chat = world.get(Chat, "a");
    const random = values(1);
    const items = [Object.create(null), -0, ...Array.from({ length: 98 }, () => random.next().value)];
    await world.repeat();
    for (const fault of ["move", "crash", "reload"] as const) {
      await chat.say({ id: "\0", items });
      await world[fault]();
      assert.deepEqual(await chat.page(), numbered(items));
    }
    assert.deepEqual(await world.entries(chat, "messages"), numbered(items));
    await chat.say({ id: "", items: Array(1000).fill(0) });
    await chat.trim(3);
    const copy = await world.state(chat);
    await chat.end();
    assert.deepEqual([copy.messages.next, await copy.messages.has(2), await copy.messages.get(1100)], [1101, false, 0]);
    assert.equal(await copy.seen.get(""), 1100);
    assert.deepEqual(await world.entries(chat, "seen"), []);
    assert.equal(await world.exists(chat), false);
    await world.close();
  });

  test("the guide's classes", async () => {
    const page = readFileSync(new URL("../../../../docs/guides/collections.md", import.meta.url), "utf8");
    const blocks = [...page.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, block]) => block!);
    const { code } = await transform(blocks.filter((block) => block.includes("extends Entity")).join(""), {
      loader: "ts",
    });
    const linked = code.replace('"troupe"', JSON.stringify(new URL("../../dist/entry.js", import.meta.url)));
    const guide = await import(`data:text/javascript,${encodeURIComponent(linked)}`);
    const world = new World(guide.Chat, guide.Notes);
    const [chat, notes] = [world.get(guide.Chat, "7"), world.get(guide.Notes, "7")];
    for (const id of "aab") await chat.say({ id, text: id });
    assert.deepEqual(await chat.page(), numbered(["a", "b"]));
    await world.put(notes, { lines: ["old"] });
    assert.deepEqual(await (await world.state<any>(notes)).lines.last(9), numbered(["old"]));
    await world.close();
  });

  test("an old state becomes entries, once", async () => {
    const world = new World(Chat);
    const chat = world.get(Chat, "a");
    const old = [{ text: "grüß 🎟", at: new Date(1e12) }, { ids: new Set([7n, 2n ** 60n + 1n]) }, { $date: "no" }, null];
    await world.put(chat, read(OLD_STATE));
    assert.deepEqual(await chat.page(), numbered(old));
    await world.crash();
    for (const id of ["", "__proto__", "new"]) await chat.say({ id, items: [id] });
    await world.crash();
    assert.deepEqual(await chat.page(), numbered([...old, "new"]));
    assert.deepEqual(Object.entries(await world.state(chat)), [["topic", "tea"]]);
    const other = world.get(Chat, "b");
    await world.put(other, read(OLD_STATE));
    assert.deepEqual(await world.entries(other, "messages"), numbered(old));
    await world.close();
  });
});

const APP = `
import { Entity, table } from "troupe";
export class A extends Entity {
  static calls = { lose: "durable", look: "read" };
  static version = 2;
  static upgradeEntry(name, value, version) { return [name, value, version]; }
  seen = table();
  async lose() { this.seen.has("a").then(() => this.seen.clear()); }
  look() { return this.seen.get("a"); }
}`;

test("a worker survives a forgotten await, converts entries, and needs the feature", async (t) => {
  const node = new Node();
  await node.listen();
  writeFileSync(join(node.folder, "app.mjs"), APP);
  node.launch([join(node.folder, "app.mjs"), "--reconnect"]);
  t.after(() => node.close());
  await node.accept();
  assert.deepEqual(node.hello.kinds[0].collections, [{ name: "seen", type: "table" }]);
  assert.match(String(await node.call("a/1", "lose")), /^failed.*A\.lose reads seen: an `await` is missing/);
  node.send({ do: [node.invocation(2, "a/1", node.request("look"))] });
  let request;
  do [request] = await node.receive("read");
  while (request[1] !== 2);
  node.send({ answer: [[request[0], "OK", { entries: [["a", 7, 1]] }]] });
  assert.deepEqual((await node.receive("done"))[0][1][0][1], ["seen", 7, 1]);
  node.hangUp();
  await node.accept([]); // makes the worker exit
  assert.equal(await node.exit(), 1);
  assert.match(node.printed, /A\.seen was used after its call finished/);
});
