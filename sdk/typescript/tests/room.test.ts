/** An invocation ends after a call that the node might refuse. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Entity, notFound } from "../src/index.ts";
import { World } from "../src/test/index.ts";
import { Invocations } from "../src/worker/invocations.ts";
import { SURELY_FITS } from "../src/worker/frames.ts";
import { kindOf } from "../src/worker/kinds.ts";
import { type CallFrame, decodeInvocation, type RoomFrame } from "../src/worker/protocol/messages.ts";
import { Room } from "../src/worker/room.ts";
import { NOBODY } from "../src/worker/surroundings.ts";

const TABLE = readFileSync(new URL("../../../tests/sim/workers/effects.txt", import.meta.url), "utf8")
  .split("\n")
  .filter((line) => /^\w/.test(line))
  .map((line) => [line.slice(0, line.indexOf(" ")), line.slice(line.indexOf(" ") + 1)] as const);
const room = (): RoomFrame => JSON.parse(TABLE[0]![1]);

let runs = 0;

class Till extends Entity {
  static override calls = {
    pay: "durable",
    buy: "durable",
    grow: "durable",
    end: "durable",
    fail: "durable",
    dump: "read",
    count: { keep: "durable", repeatable: true },
    miss: { keep: "durable", repeatable: true },
  } as const;
  text = "";
  n = 0;
  pay() {
    runs++;
  }
  buy() {
    this.send(Till, "b").pay();
    this.remind(this.pay, { after: 1000, label: String(runs++) });
  }
  grow() {
    this.text = "é".repeat(60_000);
  }
  end() {
    this.delete();
  }
  fail() {
    throw notFound("no");
  }
  dump() {
    return "x".repeat(SURELY_FITS * 0.6);
  }
  count() {
    runs++;
    return ++this.n;
  }
  miss() {
    runs++;
    throw notFound("no");
  }
}

/** Runs methods, of which those with a `!` are durable messages. Returns the first word of each result. */
function heads(methods: string, given = room()): string {
  const calls = methods
    .split(" ")
    .map((name): CallFrame => ["call", name.replace("!", ""), null, 0, 1, name[0] === "!" ? { message: true } : {}]);
  const invocations = new Invocations(new Map([["till", kindOf(Till)]]), NOBODY);
  const answer = invocations.run(decodeInvocation([1, "till", "a", null, 0, false, calls, null, given]), () => {});
  return (JSON.parse(answer!)[1] as string[][]).map(([head]) => head).join(" ");
}

test("effects are judged as the table says", () => {
  assert.ok(TABLE.length > 50);
  for (const [verdict, effect] of TABLE.slice(1)) {
    const whole = effect.replace(/<(\d+)>/g, (_, n) => "x".repeat(Number(n)));
    assert.equal(new Room(room()).take(whole), verdict === "certain", effect);
  }
});

test("calls that send and remind share an invocation while there is room", () => {
  const many = Array<string>(64).fill("buy").join(" ");
  assert.equal(heads(many, { ...room(), sends: 5000, reminders: 5000 }).split(" ").length, 64);
  runs = 0;
  assert.equal(heads(many), "durable durable durable");
  assert.equal(runs, 3);
  assert.equal(heads(many, { ...room(), plan_bytes: 50 }), "durable");
});

test("a large state, a deletion and a failed message end the invocation", () => {
  assert.equal(heads("pay grow pay"), "durable durable");
  assert.equal(heads("end pay"), "delete");
  assert.equal(heads("fail !pay !fail !pay"), "refused durable refused");
});

test("the result that fills a frame is sent, and no further call runs", () => {
  runs = 0;
  assert.equal(heads("dump dump pay"), "read read");
  assert.equal(runs, 0);
});

test("a world runs a repeatable method twice, unless it fails", async () => {
  const world = new World(Till);
  const till = world.get(Till, "a");
  runs = 0;
  assert.deepEqual(await Promise.all([till.count(), till.pay(), till.count()]), [1, undefined, 2]);
  assert.equal(runs, 5);
  await assert.rejects(till.miss(), /no/);
  assert.equal(runs, 6);
  await world.close();
});
