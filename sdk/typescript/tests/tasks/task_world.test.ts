/** Tasks, internal methods, schedules and presence in virtual time. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type Calls, type Client, Entity, failedPrecondition, type Outcome, type Task, task } from "troupe";
import { World } from "troupe/test";
import { needs } from "../node.ts";

const count = task({ attempts: 2, timeout: 60_000 }, async (to: bigint, t: Task<bigint, bigint>): Promise<Date> => {
  for (let i = t.resumed ?? 0n; i < to; i++) {
    t.emit(i);
    await sleep(10_000, undefined, { signal: t.signal });
    await t.checkpoint(i + 1n);
  }
  await t.ask(Desk, "log").note(t.caller.name);
  return new Date(7);
});

const serial = task({ concurrency: 1, timeout: 1000, attempts: 1 }, async (_: bigint) => {});

class Desk extends Entity {
  static override calls = {
    begin: "durable",
    foreign: "durable",
    halt: "durable",
    queue: "durable",
    weekly: "durable",
    note: { keep: "durable", internal: true },
  } satisfies Calls<Desk>;
  notes: unknown[] = [];
  begin(to: bigint) {
    this.startTask(count, to, { done: this.counted });
  }
  foreign() {
    this.startTask("mail.send", undefined, { done: this.counted, label: "x" });
  }
  queue(n: bigint) {
    this.startTask(serial, n, { label: String(n) });
  }
  halt() {
    this.cancelTask(count);
  }
  counted({ status, result, error, output, attempt }: Outcome<typeof count>) {
    this.notes.push(status === "ok" ? result : (error?.status ?? status), output, attempt);
  }
  weekly() {
    this.remind(this.note, { cron: "0 7 * * 1", zone: "Europe/Berlin" }, "digest");
  }
  note(text: string) {
    this.notes.push(text);
  }
  override onWatch(user: string) {
    this.note(`+${user}`);
  }
  override onUnwatch(user: string) {
    this.note(`-${user}`);
  }
}

function scenario(name: string, run: (parts: ReturnType<typeof start>) => Promise<void>): void {
  test(name, async () => {
    const parts = start();
    await using _ = parts.world;
    await run(parts);
  });
}

function start() {
  const world = new World({ tasks: { count, serial }, now: new Date("2025-03-24T00:00Z") }, Desk);
  const expect = async (notes: unknown[], id = "1") =>
    assert.deepEqual((await world.state(world.get(Desk, id))).notes, notes);
  return { world, desk: world.get(Desk, "1", { caller: "ann" }), expect };
}

describe("a world", needs("troupe-world"), () => {
  scenario("a task outlasts a move, and resumes after a loss", async ({ world, desk, expect }) => {
    await desk.begin(4n);
    await assert.rejects(desk.begin(1n), { status: "ALREADY_EXISTS" });
    await world.advance(15_000);
    const [{ name, phase, output } = assert.fail()] = await world.tasks(desk);
    assert.deepEqual([name, phase, output], ["count", "running", [0n, 1n]]);
    await world.move();
    await world.loseAttempt(desk, count);
    await world.advance(60_000);
    await expect([new Date(7), [0n, 1n, 2n, 3n], 2]);
    await expect(["ann"], "log");
  });

  scenario("a task is retried after a crash", async ({ world, desk, expect }) => {
    await desk.begin(1n);
    await world.crash();
    await world.advance(60_000);
    await expect([new Date(7), [0n], 2]);
  });

  scenario("a cancelled task delivers its output", async ({ desk, expect }) => {
    await desk.begin(3n);
    await desk.halt();
    await expect(["cancelled", [0n], 1]);
  });

  scenario("errors and timeouts are retried, and rejections are final", async ({ world, desk, expect }) => {
    world.stubTask(count, (_, t) => (t.attempt === 1 ? Promise.reject(new Error("down")) : new Promise(() => {})));
    await desk.begin(1n);
    assert.match((await world.tasks(desk))[0]!.error, /Error: down/);
    await world.advance(70_000);
    world.stubTask("mail.send", () => Promise.reject(failedPrecondition()));
    await desk.foreign();
    await expect(["DEADLINE_EXCEEDED", [], 2, "FAILED_PRECONDITION", [], 1]);
  });

  scenario("a function keeps its slot after a timeout, until it or its process ends", async ({ world, desk }) => {
    const started: bigint[] = [];
    world.stubTask(serial, async (n) => {
      started.push(n);
      await (n === 0n ? sleep(5000) : new Promise(() => {}));
    });
    for (const n of [0n, 1n, 2n]) await desk.queue(n);
    for (const [ms, count] of [
      [4000, 1],
      [2000, 2],
      [9000, 2],
      [3000, 3],
    ] as const) {
      await world.advance(ms);
      assert.equal(started.length, count);
    }
    await world.crash();
  });

  scenario("a test can release a stub, and sees its failed assertions", async ({ world, desk, expect }) => {
    let release = (_: Date) => {};
    world.stubTask(count, () => new Promise((resolve) => (release = resolve)));
    await desk.begin(1n);
    release(new Date(1));
    await expect([new Date(1), [], 1]);
    world.stubTask(count, () => assert.fail("wrong input"));
    await assert.rejects(desk.begin(1n), /wrong input/);
  });

  scenario("an internal method refuses clients", async ({ world, desk }) => {
    await assert.rejects(desk.note("a"), { status: "PERMISSION_DENIED" });
    await world.get(Desk, "1", { caller: { onBehalf: true } }).note("a");
  });

  scenario("a schedule follows daylight saving time", async ({ world, desk, expect }) => {
    await desk.weekly();
    await world.advance(7 * 3_600_000);
    await expect(["digest"]);
    const [{ at, cron } = assert.fail()] = await world.reminders(desk);
    assert.deepEqual([new Date(at), cron], [new Date("2025-03-31T05:00Z"), "0 7 * * 1"]);
  });

  scenario("presence is per user, and survives a crash", async ({ world, desk, expect }) => {
    const tabs = [await world.watch(desk, "ann"), await world.watch(desk, "ann")];
    await world.crash();
    await tabs[0]!.close();
    await world.advance(60_000);
    await expect(["+ann"]);
    assert.deepEqual(await world.reminders(desk), []);
    await tabs[1]!.close();
    await world.advance(10_000);
    await expect(["+ann", "-ann"]);
  });

  scenario("a crowd is announced once, and leaves once", async ({ world, desk, expect }) => {
    const crowd = Array.from({ length: 60 }, (_, i) => `a user with a long name ${1000 + i}`);
    const tabs = [];
    for (const user of crowd) tabs.push(await world.watch(desk, user));
    await world.crash();
    await world.advance(400_000);
    for (const tab of tabs) await tab.close();
    await world.advance(10_000);
    await expect([...crowd.map((user) => `+${user}`), ...crowd.map((user) => `-${user}`)]);
  });

  scenario("a user who disappears with the node is reported", async ({ world, desk, expect }) => {
    await (await world.watch(desk, "ann")).close();
    await world.crash();
    await world.advance(340_000);
    await expect(["+ann", "-ann"]);
  });
});

/** Never runs: the type checker is the test. */
export async function types(desk: Desk, client: Client): Promise<void> {
  // @ts-expect-error -- the input is a bigint
  desk.startTask(count, "1");
  // @ts-expect-error -- the input is required
  desk.startTask(count);
  // @ts-expect-error -- the method does not take an outcome
  desk.startTask(count, 1n, { done: desk.note });
  // @ts-expect-error -- the method is internal
  await client.get(Desk, "1").note("a");
  // @ts-expect-error -- the result is a Date
  start().world.stubTask(count, () => 1);
  desk.send(Desk, "1").note("a");
  desk.startTask(task(() => 1));
}
