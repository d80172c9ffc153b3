/** Subclasses of Array, Date, Map and Set cannot be stored. Elsewhere they are converted, unless that would lose data. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { type Calls, Entity, log, type Outcome, task } from "troupe";
import { World } from "troupe/test";
import { write, writeStored } from "../../src/values.ts";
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

test("each is written as its built-in class", () => {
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

test("none is stored", () => {
  assert.throws(() => writeStored({ days: [new Day(0)] }, "Shop"), /Shop\.days\.0 is an instance of Day.*use new Date/);
  for (const value of [new Rows(), new Index(), new Tags(), Listed.of(1)])
    assert.throws(() => writeStored(value, "x"), /would be read back as a plain/);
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

const work = task(async (_: unknown, t) => {
  await assert.rejects(async () => await t.checkpoint(odd()), /checkpoint is an instance of Rows/);
  t.emit(odd());
  return odd();
});

class Box extends Entity {
  static override calls = { pass: "durable", join: "durable", keep: "durable" } satisfies Calls<Box>;
  kept: Record<string, unknown> = {};
  history = log<unknown>();

  async pass(request: unknown) {
    this.kept = { request };
    assert.throws(() => this.history.push(odd()), /Box\.history\[1\] is an instance of Rows/);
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

test("a world converts them wherever a value leaves a handler", needs("troupe-world"), async () => {
  const world = new World({ tasks: { work } }, Box);
  const [a, b] = [world.get(Box, "a"), world.get(Box, "b")];
  const reply = await a.pass(odd());
  await a.join();
  await world.advance(1);
  const kept = { ...(await world.state(a)).kept, ...(await world.state(b)).kept };
  assert.equal(Object.keys(kept).sort().join(), "also,ask,input,output,reminder,request,result,send");
  const others = [(await world.published())[0]!.event];
  for (const value of [...Object.values(kept), ...others, reply, await world.view(a)]) assert.deepEqual(value, PLAIN);
  await world.close();
});

test("a worker refuses to store them", async () => {
  for (const options of [[], ["--strict"]]) {
    const node = await Node.start(...options, kinds("rows.ts"));
    try {
      assert.deepEqual((await node.call("report/a", "rows"))[1], [1, 2]);
      assert.match(JSON.stringify(await node.call("report/a", "keep")), /"failed".*Report\.kept is an inst/);
    } finally {
      await node.close();
    }
  }
});
