/** The calls of one invocation share their round trips to the node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Entity, log, table, unavailable } from "../../src/index.ts";
import { read } from "../../src/values.ts";
import { Invocations } from "../../src/worker/invocations.ts";
import { kindOf } from "../../src/worker/kinds.ts";
import { type CallFrame, decodeInvocation } from "../../src/worker/protocol/messages.ts";
import { NOBODY } from "../../src/worker/surroundings.ts";

const continued: boolean[] = [];

class Chat extends Entity {
  static override version = 1;
  static override calls = {
    say: "durable",
    line: "read",
    page: "read",
    large: "read",
    many: "read",
    twice: "read",
    fail: "read",
  } as const;
  seen = table<number>();
  lines = log<{ likes: number; at: Date }>();

  static override upgradeEntry(_name: string, _value: unknown, version: number): never {
    assert.fail(`a current entry was taken for one of version ${version}`);
  }

  async say({ id }: { id: string }) {
    if (await this.seen.has(id)) return "old";
    this.seen.set(id, 1);
    return "new";
  }

  async line(seq: number) {
    return (await this.lines.get(seq)) !== undefined;
  }

  async page() {
    const [entry] = await this.lines.last(1);
    return [++entry!.value.likes, entry!.value.at.getTime()];
  }

  async large() {
    await this.lines.last(2);
  }

  async twice() {
    await this.lines.last(1);
    await this.lines.last(1);
  }

  async fail(fails: boolean) {
    const read = this.lines.last(1).then(() => continued.push(fails));
    read.catch(() => {});
    if (fails) throw unavailable("no");
    await read;
  }

  async many(keys: Record<string, string>) {
    for (const key of Object.values(keys)) await this.seen.has(key);
  }
}

/** Returns the replies, and the reads of each round trip. The first read of the key "down" fails. */
async function invoke(method: string, ...requests: unknown[]) {
  const trips: unknown[][] = [];
  let [isOpen, isDown] = [false, true];
  const answer = (_: unknown, query: string) => {
    const [name, key, , limit] = JSON.parse(`[${query}]`);
    if (!isOpen) trips.push([]);
    isOpen = true;
    trips.at(-1)!.push(key);
    return new Promise(setImmediate).then(() => {
      isOpen = false;
      if (key === "down" && isDown) {
        isDown = false;
        throw unavailable("down");
      }
      if (name === "lines") return { entries: [[4, { likes: 0, at: new Date(7) }, 1]], truncated: limit === 2 };
      return { entries: key === "stored" ? [[key, 1, 1]] : [] };
    });
  };
  const invocations = new Invocations(new Map([["k", kindOf(Chat)]]), {
    ...NOBODY,
    read: answer,
  });
  const calls = requests.map((request): CallFrame => ["call", method, request, 0, 1, {}]);
  const text = await new Promise<string>((resolve) => {
    invocations.run(decodeInvocation([1, "k", "a", null, 0, false, calls, { lines: [1, 5] }]), (_, text) =>
      resolve(text),
    );
  });
  return { replies: (read(text)[1] as unknown[][]).map((result) => result[1]), trips };
}

const say = (...ids: unknown[]) => invoke("say", ...ids.map((id) => ({ text: "hi", id })));

test("the keys in later requests are read with the first one", async () => {
  assert.deepEqual(await say("a", "stored", "b", "a", "b"), {
    replies: ["new", "old", "new", "old", "old"],
    trips: [["a", "stored", "b"]],
  });
  assert.deepEqual((await invoke("line", 1, 2, 1)).trips, [[1, 2]]);
});

test("an invalid key is not sent, and fails only its own call", async () => {
  const { replies, trips } = await say("a", 7, "x".repeat(513), "\ud800", undefined, "b");
  assert.deepEqual([replies[0], replies[1], replies.at(-1), trips], ["new", "INVALID_ARGUMENT", "new", [["a", "b"]]]);
  assert.deepEqual((await invoke("line", 1, -1, 1.5, 1e30, "2", null)).trips, [[1]]);
});

test("an early read that has failed is repeated", async () => {
  assert.deepEqual(await say("down", "down"), { replies: ["UNAVAILABLE", "new"], trips: [["down"], ["down"]] });
  const requests = [
    { a: "a", b: "b" },
    { a: "down", b: "c" },
  ];
  assert.deepEqual(await invoke("many", ...requests), {
    replies: [null, null],
    trips: [["a", "down"], ["b", "c"], ["down"]],
  });
});

test("equal reads are sent once, and each call gets its own copy", async () => {
  const { replies, trips } = await invoke("page", null, null, null);
  assert.deepEqual([replies, trips.flat().length], [Array(3).fill([1, 7]), 1]);
});

test("a truncated result fails each call that shares it", async () => {
  const { replies, trips } = await invoke("large", null, null);
  assert.deepEqual([replies, trips.length], [Array(2).fill("RESOURCE_EXHAUSTED"), 1]);
});

test("only the first reads of a call are repeated for later calls", async () => {
  const request = (prefix: string) => Object.fromEntries([..."123456"].map((name) => [name, prefix + name]));
  const { trips } = await invoke("many", request("a"), request("b"));
  assert.deepEqual(
    trips.map((keys) => keys.length),
    [2, 2, 2, 2, 1, 1, 1, 1],
  );
});

test("a call that repeats its read waits for the node", async () => {
  assert.equal((await invoke("twice", null, null)).trips.length, 3);
});

test("the code after a shared read does not run if its call has failed", async () => {
  await invoke("fail", false, true, false);
  assert.deepEqual(continued, [false, false]);
});

test("a worker has a limited number of early reads", () => {
  let reads = 0;
  const around = { ...NOBODY, read: () => new Promise(() => reads++) };
  const invocations = new Invocations(new Map([["k", kindOf(Chat)]]), around);
  const calls = Array.from({ length: 64 }, (_, i): CallFrame => ["call", "say", { id: `k${i}` }, 0, 1, {}]);
  const run = (n: number) => invocations.run(decodeInvocation([n, "k", `e${n}`, null, 0, false, calls, {}]), () => {});
  for (const n of [1, 2, 3, 4]) run(n);
  assert.equal(reads, 4 + 128);
  invocations.cancel(1);
  run(5);
  assert.equal(reads, 4 + 128 + 64);
});
