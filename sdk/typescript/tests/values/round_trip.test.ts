/** Generated values: each reads back the same, or is refused with its place. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { type Calls, Entity } from "troupe";
import { World } from "troupe/test";
import { read, write } from "../../src/values.ts";
import { needs } from "../node.ts";

const seed = Number(process.env["TEST_SEED"] ?? 1);
const numRuns = Number(process.env["TEST_EXAMPLES"] ?? 1000);

class Line {
  text = "";
}
class Lines extends Array {}
class Index extends Map {}
class Day extends Date {}

const keys = fc.oneof(
  fc.string({ maxLength: 3 }),
  fc.constantFrom("__proto__", "constructor", "toJSON", "then", "$date", "$$set", "$map", "$bigint", "$uint8array"),
);
const keepable = fc.oneof(
  fc.constantFrom(null, true, -0, 2 ** 53, "{ \t}", "1970-01-01T00:00:00.000Z", "AA==", "7"),
  fc.double({ noNaN: true, noDefaultInfinity: true }),
  fc.string({ unit: "binary", maxLength: 5 }),
  fc.bigInt(),
  fc.date({ noInvalidDate: true }),
  fc.uint8Array({ maxLength: 5 }),
);
const unkeepable = fc.constantFrom<() => unknown>(
  () => NaN,
  () => "\ud83c",
  () => [undefined],
  () => new Line(),
  () => Object.assign(new Lines(), { count: 0 }),
  () => Object.assign(new Index(), { limit: 5 }),
  () => Object.assign(new Day(0), { zone: "Europe/Berlin" }),
  () => Buffer.from("a"),
  () => new Float32Array(1),
  () => /a/,
  () => Object("a") as unknown,
  () => Object.create(Object.assign(Object.create(null), { inherited: 1 })) as unknown,
);

function nested(leaves: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> {
  return fc.letrec((tie) => {
    const some = { maxLength: 3 };
    const members = fc.array(fc.tuple(keys, tie("value")), some);
    return {
      value: fc.oneof(
        { maxDepth: 3 },
        leaves,
        fc.array(tie("value"), some),
        members.map((entries) => Object.fromEntries(entries)),
        members.map((entries) => Object.setPrototypeOf(Object.fromEntries(entries), null) as unknown),
        fc.array(tie("value"), some).map((items) => new Set(items)),
        fc.array(fc.tuple(tie("value"), tie("value")), some).map((entries) => new Map(entries)),
      ),
    };
  }).value;
}

test("values of the supported types survive", async () => {
  const survives = (value: unknown) => assert.deepEqual(read(write(value, "x")), value);
  await fc.assert(fc.property(nested(keepable), survives), { seed, numRuns });
});

test("other values survive or are refused", async () => {
  const leaves = fc.oneof(
    keepable,
    unkeepable.map((make) => make()),
  );
  const check = (value: unknown) => {
    let text: string;
    try {
      text = write(value, "x");
    } catch (error) {
      assert.match(String(error), /^TypeError: x[. ]/);
      return;
    }
    assert.deepEqual(read(text), value);
  };
  await fc.assert(fc.property(nested(leaves), check), { seed, numRuns });
});

class Box extends Entity {
  static override calls = { pass: "durable", keep: "durable", all: "read" } satisfies Calls<Box>;
  kept: Record<string, unknown> = {};

  override onStart() {
    if (this.id === "b") this.subscribe("things");
  }

  async pass({ value }: { value: unknown }) {
    this.send(Box, "b").keep({ as: "send", value });
    this.remind(this.keep, { after: 1 }, { as: "reminder", value });
    this.publish({ value }, "things");
    this.kept = { ask: (await this.ask(Box, "b").keep({ as: "request", value })).value };
  }

  keep({ as, value }: { as: string; value: unknown }) {
    this.kept[as] = value;
    return { value };
  }

  override onEvent(_: string, { value }: { value: unknown }) {
    this.kept["event"] = value;
  }

  all() {
    return this.kept;
  }
}

test("in states, requests, replies, events, sends and reminders", needs("troupe-world"), async () => {
  const world = new World(Box);
  const [a, b] = [world.get(Box, "a"), world.get(Box, "b")];
  const check = async (value: unknown) => {
    fc.pre(write(value, "x").length < 3000); // the limit of a reminder's request
    await a.pass({ value });
    await world.advance(1);
    await world.reload(a);
    assert.deepEqual(await a.all(), { ask: value, reminder: value });
    assert.deepEqual(await b.all(), { request: value, send: value, event: value });
  };
  await fc.assert(fc.property(nested(keepable), check), { seed, numRuns: numRuns / 10 });
  await world.close();
});
