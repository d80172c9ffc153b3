/** A change that would not be saved fails, in production as in a world. */
import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { currentCall, Entity, index, log, table } from "../src/index.ts";
import { World } from "../src/test/index.ts";
import type { EntityClass } from "../src/worker/entity.ts";
import { Invocations } from "../src/worker/invocations.ts";
import { kindOf } from "../src/worker/kinds.ts";
import { type CallFrame, decodeInvocation } from "../src/worker/protocol/messages.ts";
import { NOBODY } from "../src/worker/surroundings.ts";
import { read, write } from "../src/values.ts";

const ANN = { name: "ann", proof: "jwt" };
let act: (entity: any) => unknown;

/** Runs one invocation without strict mode, and returns its results. Each stored entry is `{ n: 1 }`. */
async function invoke(cls: EntityClass, state: object | null, ...methods: string[]): Promise<any[][]> {
  const calls = methods.map((method): CallFrame => ["call", method, null, 2e12, 1, {}, ANN]);
  const entries = (query: string) =>
    (query.startsWith('"lines"') ? [1, 2] : ["a", "b"]).map((key) => [key, { n: 1 }, 0]);
  const around = {
    ...NOBODY,
    ask: () => Promise.reject(new Error("refused")),
    read: async (_: unknown, query: string) => ({ entries: entries(query) }),
  };
  const invocations = new Invocations(new Map([["k", kindOf(cls)]]), around);
  const invocation = decodeInvocation([1, "k", "1", read(write(state, "state")), 0, false, calls, { lines: [1, 3] }]);
  const answer = await new Promise<string>((resolve) => {
    const atOnce = invocations.run(invocation, (_, text) => resolve(text));
    if (atOnce !== undefined) resolve(atOnce);
  });
  return JSON.parse(answer)[1];
}

/** Checks that the last call fails with the error, or succeeds if there is none. */
async function expect(results: Promise<any[][]>, error: RegExp | undefined): Promise<void> {
  const [outcome, text] = (await results).at(-1)!;
  assert.equal(outcome === "failed" || outcome === "refused", error !== undefined, `${String(act)}: ${text}`);
  if (error !== undefined) assert.match(String((await results).at(-1)), error, String(act));
}

class Counter {
  n = 0;
}

class Box extends Entity {
  static override calls = { change: "durable", look: "read", add: "durable" } as const;
  static recent: object[] = [{ n: 1 }];
  static byName = new Map<string, number>();
  static count = 0;
  static counter = new Counter();
  static client = new EventEmitter();
  static seen = Object.freeze(new Set<string>());
  static flags = new Uint16Array(1);
  n = 0;
  items = [{ n: 2 }, { n: 1 }];
  tags = new Set(["a"]);
  byName = new Map([["a", { n: 1 }]]);
  since = new Date(0);
  bytes = new Uint8Array(1);
  rows = table<{ n: number }>();
  lines = log<{ n: number }>();
  change() {
    return act(this);
  }
  look() {
    return act(this);
  }
  add() {
    this.items.push({ n: 3 });
  }
}

const STATE = { items: [{ n: 2 }, { n: 1 }] }; // the other fields have their defaults
const INSIDE: ((box: Box) => () => unknown)[] = [
  ({ items }) =>
    () =>
      items.push({ n: 3 }),
  ({ items }) =>
    () =>
      items.sort((a, b) => a.n - b.n),
  ({ items }) =>
    () =>
      items[0]!.n++,
  ({ items }) =>
    () =>
      Reflect.apply(Array.prototype.pop, items, []),
  ({ tags }) =>
    () =>
      tags.add("b"),
  ({ byName }) =>
    () =>
      byName.delete("a"),
  ({ byName }) =>
    () =>
      byName.get("a")!.n++,
  ({ since }) =>
    () =>
      since.setFullYear(2030),
];

test("a read method cannot change the state", async () => {
  const changes: ((box: Box) => unknown)[] = [
    ...INSIDE.map((writeOf) => (box: Box) => writeOf(box)()),
    (box) => ++box.n,
    (box) => (box.items = []),
    (box) => Object.assign(box, { extra: 1 }),
    (box) => Reflect.deleteProperty(box, "n"),
    (box) => box.bytes[0]!++,
    (box) => Promise.resolve().then(() => box.n++),
  ];
  for (act of changes) await expect(invoke(Box, STATE, "look"), /Box.look is "read" in `calls`.*change a copy/);
  act = (box: Box) => box.items.at(-1)!.n++;
  await expect(invoke(Box, STATE, "add", "look"), /Box.look is "read"/);
});

test("a read method can return the state, and sees the writes before it", async () => {
  act = (box: Box) => ((box.items = box.items.filter(() => true)), [box.items.length, box.tags, box.byName, box.since]);
  const results = await invoke(Box, STATE, "look", "look", "add", "look");
  assert.deepEqual(
    results.map(([, reply]) => reply?.[0]),
    [2, 2, undefined, 3],
  );
  assert.deepEqual(read(JSON.stringify(results[3]![1])).slice(1), [new Set("a"), new Box().byName, new Date(0)]);
  act = (box: Box) => box.items;
  await expect(invoke(Box, STATE, "look", "look", "add"), undefined);
});

test("a read method cannot delete its entity", async () => {
  act = (box: Box) => box.delete();
  await expect(invoke(Box, STATE, "look"), /cannot delete its entity/);
});

test("an ask must be awaited", async () => {
  const ask = (box: Box) => box.ask(Box, "b").add();
  act = (box: Box) => Promise.resolve(void ask(box));
  await expect(invoke(Box, STATE, "change"), /an `await` is missing/);
  act = (box: Box) => Promise.allSettled([ask(box), ask(box)]).then(() => {});
  await expect(invoke(Box, STATE, "change"), undefined);
});

test("a write after the call throws", async () => {
  for (const writeOf of INSIDE) {
    let late = (): unknown => undefined;
    act = (box: Box) => void (late = writeOf(box));
    await expect(invoke(Box, STATE, "change"), undefined);
    assert.throws(late, TypeError, String(writeOf));
  }
  let entry = { n: 0 };
  act = async (box: Box) => void (entry = (await box.rows.get("a"))!);
  await invoke(Box, STATE, "change");
  assert.throws(() => entry.n++, TypeError);
});

test("static fields are read-only", async () => {
  const changes = [
    () => Box.recent.push({}),
    () => Object.assign(Box.recent[0]!, { n: 2 }),
    () => Box.byName.set("a", 1),
    () => Box.count++,
    () => Box.counter.n++,
    () => Box.seen.add("a"),
    () => Box.flags.set([1]),
    () => (Box.recent = []),
  ];
  for (act of changes) await expect(invoke(Box, null, "change"), /static.*module variable/);
  act = () => void Box.client.on("a library keeps its state", () => {});
  await expect(invoke(Box, null, "change"), undefined);
  assert.deepEqual([Box.recent, Box.byName.size, Box.count, Box.seen.size, Box.flags[0]], [[{ n: 1 }], 0, 0, 0, 0]);
});

test("an entry that is changed in place must be set", async () => {
  const lost = /Box.change changed the entry .* in place.*\.set\(.*change a copy/;
  const get = async (box: Box) => (await box.rows.get("a"))!;
  const changed = async (box: Box) => Object.assign(await get(box), { n: 2 });
  const set = (box: Box, key: string, item: { n: number }) => {
    box.rows.set(key, item);
    return item;
  };
  const cases: [(box: Box) => unknown, RegExp?][] = [
    [changed, lost],
    [async (box) => (await box.rows.first(2))[1]!.value.n++, /entry "b" of rows/],
    [async (box) => (await box.lines.last(2))[0]!.value.n++, lost],
    [async (box) => box.rows.set("b", await changed(box)), /entry "a"/],
    [async (box) => set(box, "a", await get(box)).n++, lost],
    [(box) => ((item) => (box.lines.push(item), item.n++))({ n: 1 }), lost],
    [async (box) => (set(box, "a", { n: 5 }), await changed(box)), lost],
    [async (box) => box.rows.set("a", await changed(box))],
    [(box) => set(box, "a", box.items[0]!).n++],
    [(box) => (set(box, "a", { n: 1, all: box.items } as { n: number }), box.items.pop())],
    [async (box) => box.rows.set("a", { ...(await changed(box)) })],
    [(box) => changed(box).then(() => box.rows.delete("a"))],
    [(box) => changed(box).then(() => box.rows.clear())],
    [(box) => changed(box).then(() => box.delete())],
    [async (box) => ({ ...(await get(box)) }).n++],
    [(box) => box.lines.first(2).then(([line]) => box.lines.trim(++line!.value.n))],
    [async (box) => ((all) => box.rows.set("b", Object.assign(all[1]!.value, { n: 2 })))(await box.rows.first(2))],
    [(box) => ((row) => ["x", "y"].forEach((key) => box.rows.set(key, Object.assign(row, { key }))))({ n: 1 })],
  ];
  for (const [change, error] of cases) await expect(((act = change), invoke(Box, STATE, "change")), error);
  await expect(((act = changed), invoke(Box, STATE, "look")), undefined);
});

test("arguments that would select too much or fire at once are refused", async () => {
  const cases: [(box: Box) => unknown, RegExp?][] = [
    [(box) => box.rows.first(2, { prefix: undefined as never }), /`prefix` is undefined/],
    [(box) => box.rows.first(2, { prefix: null as never }), /`prefix` is null/],
    [(box) => box.rows.first(2, { prefix: "" })],
    [(box) => box.remind(box.add, { at: box.now / 1000 }), /before 1973/],
    [(box) => box.remind(box.add, { at: new Date(box.now / 1000) }), /before 1973/],
    [(box) => box.remind(box.add, { at: box.now - 1 })],
  ];
  for (const [change, error] of cases) await expect(((act = change), invoke(Box, STATE, "change")), error);
});

test("a field that cannot be saved refuses its class", () => {
  const load = (code: string): unknown =>
    // eslint-disable-next-line @typescript-eslint/no-implied-eval -- the source text is the input
    kindOf(new Function("Entity", `return class Sub extends (class extends Entity { ${code} }) {}`)(Entity));
  const cases: [string, RegExp?][] = [
    ["#tries = 0; a() { return ++this.#tries; }", /private field #tries/],
    ["a() { this.#$b ??= 1; }\n #$b\n", /private field #\$b/],
    ["a() { __privateSet(this, _tries, 1); }", /private field #tries/],
    ["[Symbol('mark')] = 1;", /Symbol\(mark\)/],
    ["static #all = []; a() { this.constructor.#all.push(1); }", /static field #all/],
    ["static #n = 0; a() { this.constructor.#n += 1; }", /static field #n/],
    ["static #n = 0; static a() { return ++this.#n; }", /static field #n/],
    ["static #MAX = 5; static a(n) { return this.#MAX >= n || this.#MAX === n; }"],
    ["#a() {} get #b() { return 1; } static #c() {} d() { this.#a(); return this.#b; }"],
    ["color = '#fff'; a() { return `#top; see #1 = x`; }"],
  ];
  for (const [code, error] of cases) {
    if (error === undefined) load(code);
    else assert.throws(() => load(code), error, code);
  }
});

class Game extends Entity {
  static override calls = { add: "durable" } as const;
  items: number[] = [];
  add() {
    this.items.push(this.items.length);
  }
  override view() {
    return act(this);
  }
}

test("a view has no caller", async () => {
  for (act of [(game: Game) => game.caller.name, (game: Game) => game.call.caller.name])
    assert.match(
      String((await invoke(Game, null, "add"))[0]![3]),
      /^view_failed,.*Game.view cannot use .*"read" method/,
    );
  act = () => currentCall()!.caller.name;
  assert.deepEqual((await invoke(Game, null, "add"))[0]![3], [["view", ""]]);
});

test("an index getter has no caller", async () => {
  class Card extends Entity {
    static override calls = { add: "durable" } as const;
    static all = index(this, { fields: ["holder"] });
    get holder() {
      return act(this);
    }
    add() {}
  }
  act = (card: Card) => card.caller.name;
  assert.match(JSON.stringify(await invoke(Card, null, "add")), /"durable".*"read\\?" method/);
  act = () => currentCall()!.caller.name;
  assert.doesNotMatch(JSON.stringify(await invoke(Card, null, "add")), /ann/);
});

test("the next call does not save what a view has changed", async () => {
  act = (game: Game) => game.items.reverse();
  assert.deepEqual((await invoke(Game, { items: [0, 1] }, "add", "add", "add")).at(-1)![2], { items: [0, 1, 2, 3, 4] });
});

test("a world gives the same verdicts", async () => {
  for (act of [(box: Box) => box.n++, () => Box.recent.push({})]) {
    await using world = new World(Box);
    await assert.rejects(world.get(Box, "a").look(), /Box.look is "read"/);
  }
});
