/** Subclasses of Array, Date, Map and Set are converted, with one warning, unless that would lose data. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { runInNewContext } from "node:vm";
import { type Calls, Entity, log, type Outcome, task } from "troupe";
import { World } from "troupe/test";
import { write } from "../../src/values.ts";
import { kinds, needs, Node } from "../node.ts";

/** The result of a query in postgres.js. */
class Rows extends Array<unknown> {
  constructor() {
    super();
    Object.defineProperty(this, "count", { value: null, writable: true });
  }
}
class Day extends Date {}
class Index extends Map<string, unknown> {}
class Tags extends Set<string> {}
class Listed extends Array<number> {
  toJSON() {
    return { items: [...this] };
  }
}

function warnings(t: TestContext): string[] {
  const all: string[] = [];
  t.mock.method(console, "warn", (text: string) => all.push(text));
  return all;
}

test("each is written as its built-in class", (t) => {
  warnings(t);
  const cases: [unknown, unknown][] = [
    [Rows.of({ at: new Day(0) }), [{ at: new Date(0) }]],
    [new Index([["a", new Tags(["b"])]]), new Map([["a", new Set(["b"])]])],
    [new (class extends Day {})(0), new Date(0)],
    [runInNewContext("(class extends Array {}).of(1)"), [1]],
    [Object.setPrototypeOf([1], null), [1]],
    [Listed.of(1), { items: [1] }],
    [
      { [Symbol.toStringTag]: "Row", at: new Date(0) }, // as some drivers tag their rows
      { at: new Date(0) },
    ],
  ];
  for (const [value, plain] of cases) assert.equal(write(value, "x"), write(plain, "x"));
});

test("one warning names the field", (t) => {
  const all = warnings(t);
  for (const key of ["a", "b"]) write({ days: { [key]: [new Day(0), new Day(1)] }, rows: new Rows() }, "Shop");
  assert.deepEqual(all, [
    "troupe: Shop.days.a.0 is an instance of Day, which is read back as a plain Date: use new Date(value)",
    "troupe: Shop.rows is an instance of Rows, which is read back as a plain Array: use [...value]",
  ]);
});

test("what would lose data is refused", () => {
  const cases: [unknown, RegExp][] = [
    [Object.assign(Rows.of(1), { total: 9 }), /x is an instance of a subclass of Array, whose member total would/],
    [Object.assign(new Day(0), { zone: "Asia/Tokyo" }), /subclass of Date, whose member zone would be lost/],
    [Object.assign(new Index(), { limit: 5 }), /subclass of Map, whose member limit would be lost/],
    [new Day(NaN), /x is an invalid Date/],
    [Rows.of(NaN), /x\.0 is NaN/],
  ];
  for (const [value, why] of cases) assert.throws(() => write(value, "x"), why);
});

const odd = () => Rows.of<unknown>(new Day(0), new Index([["a", new Tags(["b"])]]));
const PLAIN = [new Date(0), new Map([["a", new Set(["b"])]])];

const work = task((_: unknown, t) => {
  t.emit(odd());
  return odd();
});

class Box extends Entity {
  static override calls = { pass: "durable", join: "durable", keep: "durable" } satisfies Calls<Box>;
  kept: Record<string, unknown> = {};
  since = new Day(0);
  history = log<unknown>();

  async pass(request: unknown) {
    this.kept = { request, state: odd() };
    this.history.push(odd());
    this.send(Box, "b").keep({ as: "send", value: odd() });
    this.remind(this.keep, { after: 1 }, { as: "reminder", value: odd() });
    this.startTask(work, odd(), { done: this.worked });
    this.publish(odd());
    await this.ask(Box, "b").keep({ as: "ask", value: odd() });
    return odd();
  }

  join() {
    this.also(Box, "b").keep({ as: "also", value: odd() });
  }

  keep({ as, value }: { as: string; value: unknown }) {
    this.kept[as] = value;
  }

  worked({ input, result, output }: Outcome<typeof work>) {
    Object.assign(this.kept, { input, result, output: output[0] });
  }

  override view() {
    return odd();
  }
}

test("a world converts them wherever a value leaves a handler", needs("troupe-world"), async (t) => {
  const all = warnings(t);
  const world = new World({ tasks: { work } }, Box);
  const [a, b] = [world.get(Box, "a"), world.get(Box, "b")];
  const reply = await a.pass(odd());
  await a.join();
  await world.advance(1);
  const kept = { ...(await world.state(a)).kept, ...(await world.state(b)).kept };
  assert.equal(Object.keys(kept).sort().join(), "also,ask,input,output,reminder,request,result,send,state");
  const others = [(await world.entries(a, "history"))[0]!.value, (await world.published())[0]!.event];
  for (const value of [...Object.values(kept), ...others, reply, await world.view(a)]) assert.deepEqual(value, PLAIN);
  assert.match(all.join("\n"), /Box\.kept\.state is an instance of Rows/);
  await world.importState(a, { since: new Date(5) });
  await world.close();
});

test("a strict worker refuses to store them", async () => {
  for (const options of [[], ["--strict"]]) {
    const node = await Node.start(...options, kinds("rows.ts"));
    try {
      assert.deepEqual((await node.call("report/a", "rows"))[1], [1, 2]);
      assert.match(node.logs.join(), /warn,troupe: Report\.rows's result is an instance of Rows/);
      const expected =
        options.length === 0 ? /^\["durable",null,{"kept":\[1,2\]}/ : /"failed".*Report\.kept is an inst/;
      assert.match(JSON.stringify(await node.call("report/a", "keep")), expected);
    } finally {
      await node.close();
    }
  }
});

// This test comes last, because it uses up the warnings of the process.
test("keys that users choose cause a bounded number of warnings", (t) => {
  const all = warnings(t);
  for (let i = 0; i < 300; i++) write({ [`user${i}`]: new Day(0) }, "Visits");
  assert.ok(all.length > 0 && all.length <= 100, `${all.length} warnings`);
});
