/** Tables and logs within one invocation, against a model of the node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { Entity, log, notFound, table, unavailable } from "../../src/index.ts";
import { read } from "../../src/values.ts";
import type { EntityClass } from "../../src/worker/entity.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { type CallFrame, decodeInvocation } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";

type Script = (box: Box) => unknown;
type Model = Record<"t" | "l", Map<any, unknown>> & { first: number; next: number };

class Box extends Entity {
  static override calls = { run: "durable", look: "read" } as const;
  static override version = 1;
  t = table<unknown>();
  l = log<unknown>();
  n = log(z.number());
  other: unknown = null;
  run(script: Script) {
    return script(this);
  }
  look(script: Script) {
    return script(this);
  }
}

const empty = (): Model => ({ t: new Map(), l: new Map(), first: 1, next: 1 });
const order = (a: any, b: any) => (typeof a === "number" ? a - b : Buffer.compare(Buffer.from(a), Buffer.from(b)));
const frame = (type: string, name = "", request: unknown = null, extra = {}): CallFrame => [
  type,
  name,
  request,
  0,
  1,
  extra,
];
const call = (script: Script, extra = {}) => frame("call", "run", script, extra);
const LARGE = "x".repeat(1e6);

function select(map: Map<any, unknown>, after: any, before: any, n: number, reverse: boolean): [any, unknown][] {
  return [...map]
    .filter(([key]) => (after === null || order(key, after) > 0) && (before === null || order(key, before) < 0))
    .sort(([a], [b]) => (reverse ? order(b, a) : order(a, b)))
    .slice(0, n);
}

/** Returns the results of an invocation. Without `stored`, the database is down. */
function invoke(calls: CallFrame[], stored?: Model, cls: EntityClass = Box, state: any = null): Promise<any[][]> {
  const answer = (_: unknown, query: string) => {
    if (stored === undefined) return Promise.reject(unavailable("down"));
    const [name, key, before, limit, reverse] = JSON.parse(`[${query}]`);
    const map = stored[name as "t"];
    const all = limit === undefined ? [...map].filter(([k]) => k === key) : select(map, key, before, limit, reverse);
    let large = 0;
    const entries = all.filter(([, value]) => (large += Number(value === LARGE)) <= 4).map((entry) => [...entry, 1]);
    return Promise.resolve({ entries, truncated: large > 4 });
  };
  const invocations = new Invocations(new Map([["k", kindOf(cls)]]), {
    ...NOBODY,
    read: answer,
  });
  return new Promise<string>((resolve) => {
    const l: [number, number] = [stored?.first ?? 1, stored?.next ?? 5];
    const text = invocations.run(decodeInvocation([1, "k", "a", state, 0, false, calls, { l }]), (_, later) =>
      resolve(later),
    );
    if (text !== undefined) resolve(text);
  }).then((text) => read(text)[1]);
}

/** Applies an effect as the node does. */
function apply(model: Model, [op, name, key, value]: any[]): void {
  const map = model[name as "t"];
  if (op === "put") map.set(key, value);
  if (op === "put" && key === model.next) model.next++;
  if (op === "remove") map.delete(key);
  if (op === "clear") map.clear();
  if (op === "clear" && name === "l") model.first = model.next;
  while (op === "trim" && model.first < Math.min(key, model.next)) map.delete(model.first++);
}

test("random reads, writes, failures and deletions match a model", async () => {
  let seed = Number(process.env["TEST_SEED"] ?? 1);
  const below = (n: number) => (seed = (seed * 48271) % 2147483647) % n;
  const keys = ["", "\0", "a", "a\0", "ab", "__proto__", "é", "\uffff", "😀", "😁", "10", "9"];
  let [stored, model] = [empty(), empty()];
  const step = async (box: Box) => {
    const name = below(2) ? "t" : "l";
    const pick = (): any => (name === "t" ? keys[below(keys.length)] : model.next + 1 - below(14));
    const [own, key, op, value] = [box[name] as Box["l"], pick(), below(40), below(9) || null];
    if (op < 4) {
      const wanted = [model[name].get(key), model[name].has(key)];
      assert.deepEqual(await Promise.all([own.get(key), own.has(key)]), wanted);
    } else if (op < 16) {
      const [after, before, n, reverse] = [below(2) ? null : key, below(2) ? null : pick(), below(7), op < 10];
      const wanted = select(model[name], after, before, n, reverse).sort(([a], [b]) => order(a, b));
      assert.deepEqual((await own[reverse ? "last" : "first"](n, { after, before })).map(Object.values), wanted);
    } else {
      const [effect, method] =
        op < 31 ? ["put", "set"] : op < 37 ? ["remove", "delete"] : op < 39 ? ["trim"] : ["clear"];
      const appends = effect === "put" && name === "l" && (op < 26 || key < model.first || key > model.next);
      if (effect === "trim" && name === "t") return;
      if (appends) assert.equal(own.push(value), model.next);
      else own[(method ?? effect) as "set"](key, value);
      apply(model, [effect, name, appends ? model.next : key, value]);
    }
  };
  const script = async (box: Box) => {
    const before = structuredClone(model);
    for (let i = below(4); i > 0; i--) await Promise.all([step(box), step(box), step(box)]);
    const end = below(60);
    if (end > 12) return;
    model = end === 0 ? empty() : before;
    if (end > 0) throw notFound();
    box.delete();
  };
  for (let i = Number(process.env["TEST_EXAMPLES"] ?? 500); i > 0; i--) {
    for (const [keep, text, , effects = []] of await invoke([call(script), call(script), call(script)], stored)) {
      assert.notEqual(keep, "failed", String(text));
      if (keep !== "refused") for (const effect of effects) apply(stored, effect);
      if (keep === "delete") stored = empty();
    }
    assert.deepEqual(stored, model);
  }
});

test("own writes are copies, and are read without the node", async () => {
  const results = await invoke([
    call(async ({ t, l }) => {
      const value = [1];
      t.set("a", l.push(value));
      assert.notEqual(await l.get(5), value);
      return [await l.last(1), await l.first(9, { after: 5 }), await t.get("a")];
    }),
    call(({ l }) => l.last(2)),
  ]);
  assert.deepEqual(results[0]!.slice(1, 3), [[[{ seq: 5, value: [1] }], [], 5], { other: null }]);
  assert.deepEqual(results[1], ["refused", "UNAVAILABLE", "down", {}]);
});

test("a read passes deleted pages, and is never cut short", async () => {
  const stored = empty();
  for (let seq = 1; seq <= 1200; seq++) apply(stored, ["put", "l", seq, seq <= 6 ? LARGE : 0]);
  const without = (last: number) =>
    call(async ({ l }) => {
      for (let seq = 1; seq <= last; seq++) l.delete(seq);
      return (await l.first(7))[6]!.seq;
    });
  const replies = (await invoke([0, 1, 2, 1100].map(without), stored)).map((result) => result[1]);
  assert.deepEqual(replies, ["RESOURCE_EXHAUSTED", "RESOURCE_EXHAUSTED", 9, 1107]);
});

test("appends share a batch", async () => {
  const push = call(({ l }) => l.push(0), { joins: true });
  assert.deepEqual(await invoke([push, push]), [
    ["batched", 5, [["put", "l", 5, 0]]],
    ["durable", 6, { other: null }, [["put", "l", 6, 0]]],
  ]);
});

test("invalid uses and limits", async () => {
  const nine = [..."123456789"];
  const cases: [Script, RegExp][] = [
    [
      ({ l }) => l.last(1, { before: "3" as never }),
      /INVALID_ARGUMENT,Box.l: `before` must be an integer, not a string/,
    ],
    [({ l }) => l.last(1, 3 as never), /INVALID_ARGUMENT.*a range must be an object/],
    [({ l }) => l.last(-1), /INVALID_ARGUMENT.*number of entries/],
    [({ l }) => l.last(1001), /RESOURCE_EXHAUSTED.*1,000/],
    [({ l }) => l.set(6, 0), /OUT_OF_RANGE.*from 1 to 5/],
    [({ t }) => t.has("\ud800"), /INVALID_ARGUMENT.*surrogate/],
    [({ t }) => t.set("é".repeat(257), 0), /RESOURCE_EXHAUSTED.*514 bytes/],
    [({ l }) => l.push(LARGE + LARGE), /RESOURCE_EXHAUSTED.*1 MiB/],
    [({ t }) => nine.forEach((key) => t.set(key, LARGE)), /RESOURCE_EXHAUSTED.*8 MiB/],
    [({ t }) => nine.forEach(() => t.set("same", LARGE)), /^durable/],
    [({ l }) => l.push({ a: NaN }), /Box.l\[5\].a is NaN/],
    [({ l }) => l.push(undefined), /use null/],
    [({ n }) => n.push("1" as never), /does not match its schema/],
    [({ l }) => ({ l }), /result.l is a table or log/],
    [(box) => void (box.other = box.l), /Box.other is a table or log/],
    [(box) => (box.l = log()), /Box.l is a log and cannot be assigned/],
    [({ t }) => Object.assign(t, { a: 1 }), /not extensible/],
    [() => log().push(1), /must be a field of an entity/],
    [({ t }) => void t.has("a"), /Box.run reads t: an `await` is missing/],
  ];
  for (const [script, wanted] of cases) assert.match((await invoke([call(script)]))[0]!.slice(0, 3).join(), wanted);
  assert.match(String(await invoke([frame("call", "look", ({ t }: Box) => t.clear())])), /is "read" in `calls`/);
});

test("a call that does not wait for a read fails", async () => {
  const forgetful: Script[] = [
    ({ t, l }) => Promise.resolve(Boolean(t.has("a")) || l.push(0)),
    ({ t, l }) =>
      Promise.resolve(
        void t
          .has("a")
          .then(() => l.push(0))
          .catch(String),
      ),
    ({ t, l }) => (void l.has(9), t.has("a")),
  ];
  for (const script of forgetful) {
    const [first, next] = await invoke([call(script), call(({ l }) => l.push(0))], empty());
    assert.match(String(first), /^failed.*`await` is missing/);
    assert.deepEqual(next!.slice(0, 2), ["durable", 1]);
  }
  const recovers = call(({ t }) => [t.has("a"), t.has("b")][0]!.catch(() => 7));
  const races = frame("call", "look", ({ t }: Box) => Promise.race([t.has("a"), Promise.resolve(7)]));
  for (const result of await invoke([recovers, races])) assert.equal(result[1], 7);
});

test("hooks", async () => {
  class Hooks extends Box {
    override onStart() {
      this.l.push(0);
    }
    override onWatch(user: string) {
      this.l.push(user);
      if (user === "ann") throw notFound();
    }
    override view() {
      return this.other === null ? this.l.next : this.l.push(0);
    }
  }
  const calls = [frame("start"), call((box) => (box.other = 1)), frame("watchers", "", { users: ["ann", "bob"] })];
  const [start, view, watch] = await invoke(calls, undefined, Hooks);
  assert.match(start![1], /Hooks.onStart cannot write/);
  assert.match(String(view![3]), /^view_failed,.*Hooks.view cannot write/);
  assert.deepEqual(watch![3].slice(1, -1), [["put", "l", 5, "bob"]]);
});

test("an entity created with `new` keeps its entries in memory", async () => {
  const [one, other] = [new Box(), new Box()];
  one.l.push("a");
  assert.deepEqual([await one.l.last(9), await other.l.last(9)], [[{ seq: 1, value: "a" }], []]);
  class Seeded extends Box {
    seq = this.l.push("a");
  }
  assert.throws(() => kindOf(Seeded), /must not be used in the constructor/);
});

test("a renamed collection keeps its stored name", async () => {
  class Renamed extends Box {
    static override renamed = { t: "old" };
  }
  const results = await invoke([frame("upgrade"), call(({ t }) => t.delete("a"))], undefined, Renamed, {
    old: { a: 1 },
  });
  assert.deepEqual(
    results.map((result) => result[3]),
    [[["put", "old", "a", 1]], [["remove", "old", "a"]]],
  );
  const upgrade = async (old: object) =>
    (await invoke([frame("upgrade")], undefined, Renamed, { old, t: { a: 2 } }))[0];
  assert.deepEqual(await upgrade({}), ["volatile", null, {}, [["put", "old", "a", 2]]]);
  assert.match(String(await upgrade({ a: 1 })), /^failed.*also has data under its old name/);
});

test("data under a collection's name is never dropped", async () => {
  for (const [first, error] of [
    [call(() => 0), /^failed.*increase `version`/],
    [frame("judge"), /^refused,INVALID_ARGUMENT.*import each entry/],
  ] as const) {
    assert.match(String(await invoke([first], undefined, Box, { l: [1] })), error);
    assert.deepEqual((await invoke([first], undefined, Box, { l: [], t: null }))[0]![2], { other: null });
  }
});

test("imported entries are checked", async () => {
  class Shop extends Box {
    prices = table(z.object({ cents: z.number() }));
    static override upgradeEntry(_: string, value: any) {
      return { cents: value.price.cents };
    }
  }
  const judge = async (name: string, value: unknown, version = 1, isExported = false) => {
    const entries = [[name, "tea", JSON.stringify(value), version, isExported]];
    return String(await invoke([frame("judge", "", { entries })], undefined, Shop, {}));
  };
  assert.match(await judge("prices", { cents: 1 }), /^volatile/);
  assert.match(await judge("prices", { price: { cents: 1 } }, 0), /^volatile/);
  assert.match(await judge("prices", { cents: 1, gone: 1 }, 1, true), /^volatile/);
  assert.match(await judge("prices", { cents: 1, gone: 1 }), /^refused.*no field "gone"/);
  assert.match(await judge("prices", { cents: "1" }, 1, true), /^refused,INVALID_ARGUMENT,Shop.prices\["tea"\]: cents/);
  assert.match(await judge("prices", { price: { cents: "1" } }, 0), /^refused.*cents/);
  assert.match(await judge("prices", {}, 0), /^refused.*cannot be read or upgraded/);
});

test("the pre-deploy check", async () => {
  const check = async (item: string, name: string, value: unknown, version = 0, cls: EntityClass = Box) => {
    const request = { item, name, json: JSON.stringify(value), version };
    return (await invoke([frame("check", "$check", request)], undefined, cls)).flat().slice(0, 3).join();
  };
  class Converts extends Box {
    static override upgradeEntry(_: string, value: unknown) {
      return Number(value);
    }
  }
  assert.equal(await check("state", "", { l: [1], t: { a: 1 } }), "read,,");
  assert.match(await check("state", "", { l: [1] }, 1), /^failed.*increase `version`/);
  assert.match(await check("state", "", { t: [1] }), /^failed.*a plain object or a Map/);
  assert.match(await check("state", "", { l: [LARGE + LARGE] }), /^failed.*1 MiB/);
  assert.match(await check("entry", "gone", 1), /collection_gone/);
  assert.match(await check("entry", "n", "1", 1, Converts), /entry_invalid,n/);
  assert.equal(await check("entry", "n", "1", 0, Converts), "read,,");
});

test("an upgradeEntry of another form is refused", () => {
  for (const hook of [7, (entry: unknown) => entry, (a: 1, b: 2, c: 3, d: 4) => [a, b, c, d]]) {
    class Other extends Box {
      static override upgradeEntry: any = hook;
    }
    assert.throws(() => kindOf(Other), /invalid `upgradeEntry`/);
  }
});
