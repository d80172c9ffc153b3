/** An entity that outlives its call can be read, but not changed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Entity, notFound } from "../src/index.ts";
import { World } from "../src/test/index.ts";
import { mayOutliveCall } from "../src/worker/ended.ts";
import { Invocations } from "../src/worker/invocations.ts";
import { kindOf } from "../src/worker/kinds.ts";
import { watchLateWrites } from "../src/worker/late.ts";
import { type CallFrame, decodeInvocation } from "../src/worker/protocol/messages.ts";
import { NOBODY } from "../src/worker/surroundings.ts";
import { until } from "./children.ts";

const SHARED = { n: 1 };
const kept: Cart[] = [];

class Cart extends Entity {
  static override calls = { keep: "durable", wait: "durable", fail: "durable", look: "read" } as const;
  total = 0;
  items: { n: number }[] = [];
  byName = new Map([["a", { n: 1 }]]);
  tags = new Set<string>();
  since = new Date(0);
  declare note?: string;
  keep() {
    this.total++;
    this.items.push(SHARED);
    kept.push(this);
  }
  async wait() {
    await Promise.resolve();
    this.keep();
  }
  fail() {
    this.keep();
    throw notFound();
  }
  look() {
    kept.push(this);
  }
}

const WRITES: ((cart: Cart) => unknown)[] = [
  (cart) => cart.total++,
  (cart) => (cart.items = []),
  (cart) => cart.items.push({ n: 2 }),
  (cart) => cart.items.pop(),
  (cart) => cart.items[0]!.n++,
  (cart) => cart.byName.set("b", { n: 2 }),
  (cart) => cart.byName.get("a")!.n++,
  (cart) => cart.tags.add("a"),
  (cart) => cart.since.setFullYear(2030),
  (cart) => (cart.note = "a"),
  (cart) => cart.publish(1),
  (cart) => cart.delete(),
];

test("each write after the call throws", async () => {
  const world = new World(Cart);
  const cart = world.get(Cart, "a");
  await Promise.all([cart.keep(), cart.wait(), cart.look(), assert.rejects(cart.fail()), cart.keep()]);
  assert.equal(kept.length, 5);
  for (const late of kept)
    for (const write of WRITES) assert.throws(() => write(late), /Cart.* was used after its call finished/);
  const first = { total: 1, items: [{ n: 1 }], byName: new Map([["a", { n: 1 }]]), tags: new Set() };
  assert.deepEqual({ ...kept[0] }, { ...first, since: new Date(0) });
  assert.equal((await world.state(cart)).total, 3);
  assert.equal(++SHARED.n, 2, "a constant of the module stays writable");
  await world.close();
});

class List extends Entity {
  static override calls = { leak: "durable", leakLater: "durable", pause: "durable" } as const;
  items: string[] = [];
  rows = [{ n: 1 }];
  others: string[] = [];
  leak() {
    const items = (this.items = [...this.items]);
    setImmediate(() => items.push("late"));
  }
  async leakLater() {
    const row = { n: 1 };
    this.rows.push(row);
    await Promise.resolve();
    setImmediate(() => row.n++);
  }
  pause(isLong: boolean) {
    this.others.push("in time");
    return isLong ? new Promise<void>((resolve) => setImmediate(resolve)) : undefined;
  }
}

/** Runs an invocation of a List, and returns the state of its last result. */
async function invoke(...calls: [method: string, request?: unknown][]): Promise<any> {
  const frames = calls.map(([method, request]): CallFrame => ["call", method, request ?? null, 0, 1]);
  const invocations = new Invocations(new Map([["list", kindOf(List)]]), NOBODY);
  const state = { items: [], rows: [{ n: 1 }], others: [] };
  const answer = await new Promise<string>((resolve) => {
    const atOnce = invocations.run(decodeInvocation([1, "list", "a", state, 0, false, frames]), (_, text) =>
      resolve(text),
    );
    if (atOnce !== undefined) resolve(atOnce);
  });
  return JSON.parse(answer)[1].at(-1)[2];
}

test("a write through a kept reference is not saved by a later call that sometimes waits", async () => {
  await invoke(["pause", true], ["pause", false]);
  assert.deepEqual((await invoke(["leak"], ["pause", true])).items, []);
});

test("a late write to an object that the call has added is reported", async (t) => {
  const warnings: string[] = [];
  watchLateWrites((text) => warnings.push(text));
  t.after(() => watchLateWrites(undefined));
  for (const method of ["pause", "leak", "leak_later"]) await invoke([method]);
  await until(() => warnings.length >= 2, "the warnings");
  assert.match(warnings[0]!, /List.items was changed after List.leak had finished/);
  assert.match(warnings[1]!, /List.rows was changed after List.leakLater had finished/);
});

test("only classes that can keep `this` pay for it", () => {
  const classWith = (code: string): Function =>
    // eslint-disable-next-line @typescript-eslint/no-implied-eval -- the source text is the input
    new Function("Entity", `return class extends (class extends Entity { ${code} }) {}`)(Entity);
  for (const code of ["a() { this.n++; }", "a() { return this.all.filter((x) => x.n > this.n); }"])
    assert.equal(mayOutliveCall(classWith(code), Entity), false, code);
  for (const code of [
    "a() { setTimeout(() => this.n++); }",
    "a() { later(this); }",
    "a() { this.all.forEach(async (x) => { await x; this.n++; }); }",
    "a() { this.#b(); } #b() { setTimeout(() => this.n++); }",
    "get a() { return keep(this); }",
  ])
    assert.equal(mayOutliveCall(classWith(code), Entity), true, code);
  assert.equal(mayOutliveCall(class extends Cart {}, Entity), true, "an inherited method");
});
