/** Calls that share one state in their results. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { Entity, Refused } from "../../src/index.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import { SURELY_FITS } from "../../src/worker/frames.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { type CallFrame, decodeInvocation } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";

const EMPTY: number[] = [];
let grown = 0;
let isWarmingUp = false;

class List extends Entity {
  static override calls = {
    push: "durable",
    pop: "durable",
    reset: "durable",
    fail: "durable",
    end: "durable",
    quit: "durable",
    fetch: "durable",
    grow: "durable",
  } as const;
  items: unknown[] = [0];
  push() {
    this.publish("pushed");
    return this.items.push(1);
  }
  pop() {
    this.items.pop();
  }
  reset() {
    this.items = EMPTY;
  }
  fail() {
    this.items.push(9);
    if (!isWarmingUp) throw new Refused("NOT_FOUND", "no");
  }
  end() {
    this.delete();
  }
  quit() {
    if (!isWarmingUp) this.stop();
  }
  fetch() {
    return Promise.resolve();
  }
  grow() {
    grown++;
    this.items = ["x".repeat(SURELY_FITS * 0.6)];
  }
  override view() {
    return this.items.length;
  }
}

const invocations = new Invocations(new Map([["list", kindOf(List)]]), { ...NOBODY, after: () => () => {} });

/** Runs methods, of which those with a `+` may join their predecessor. */
async function run(methods: string): Promise<any[][]> {
  const calls = methods
    .split(" ")
    .map((name): CallFrame => ["call", name.replace("+", ""), null, 0, 1, name[0] === "+" ? { joins: true } : {}]);
  const answer = await new Promise<string>((resolve) => {
    const text = invocations.run(decodeInvocation([1, "list", "1", { items: [] }, 0, false, calls]), (_, later) =>
      resolve(later),
    );
    if (text !== undefined) resolve(text);
  });
  return JSON.parse(answer)[1];
}

const heads = async (methods: string) => (await run(methods)).map(([head]) => head);

beforeEach(async () => {
  isWarmingUp = true;
  await run("push pop reset fail quit end");
  isWarmingUp = false;
});

test("only the last call of a batch has the state and the view", async () => {
  const event = ["publish", null, "pushed"];
  assert.deepEqual(await run("push +push push"), [
    ["batched", 1, [event]],
    ["durable", 2, { items: [1, 1] }, [event, ["view", 2]]],
    ["durable", 3, { items: [1, 1, 1] }, [event, ["view", 3]]],
  ]);
});

test("a batch ends with its state, even if that is unchanged", async () => {
  assert.deepEqual((await run("push +pop"))[1]![2], { items: [] });
});

test("no call runs after a batch has lost its state", async () => {
  assert.deepEqual(await heads("push +fail +push"), ["batched", "refused"]);
  assert.deepEqual(await heads("push +end +push"), ["batched", "delete"]);
  assert.deepEqual((await run("push +push fail +push"))[3]![2], { items: [1, 1, 1] });
});

test("a batch does not change a constant that one of its calls has assigned", async () => {
  assert.deepEqual(await heads("push +reset +push +push"), ["batched", "durable", "batched", "durable"]);
  assert.deepEqual(EMPTY, []);
});

test("a method that returns a promise joins no batch, even without `async`", async () => {
  assert.deepEqual(await heads("push +fetch +push +fetch"), ["durable", "durable", "durable", "durable"]);
});

test("an effect that batches do not allow ends the turn, and then keeps its method out", async () => {
  assert.deepEqual(await heads("push +quit fetch"), ["batched", "durable"]);
  assert.deepEqual(await heads("push +quit +push"), ["durable", "durable", "durable"]);
});

test("a call does not run if the answer has no room for its state", async () => {
  assert.deepEqual(await heads("grow +grow"), ["durable"]);
  assert.equal(grown, 1);
});
