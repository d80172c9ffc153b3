/** `follow` against a scripted log. tests/web/assistant.mjs tests the hook and scrolling in a browser. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { follow, type News, type ReadPage, Refused } from "../../src/browser/index.ts";
import { Reading } from "../../src/reading.ts";

class ScriptedWatch extends Reading {
  unread: News[] = [];
  begun = () => Promise.resolve(this);
  close = (why?: Refused) => this.finish(why);
  take = () => this.unread.shift();
  hear(part: Partial<News>) {
    const news = { topic: "chat:1", token: "", missed: 0, ...part };
    if (!this.give(news)) this.unread.push(news);
  }
}

/** A log whose events, requests and replies arrive when the test says so. */
class Scene {
  log: { seq: number; value: number }[] = [];
  next = 1;
  reads = 0;
  events: Partial<News>[] = [];
  network: (() => void)[] = [];
  watch = new ScriptedWatch("chat:1");

  page: ReadPage<number> = async ({ before = Infinity }) => {
    this.reads++;
    await new Promise<void>((resolve) => this.network.push(resolve));
    const page = this.log.filter(({ seq }) => seq < before).slice(-3);
    await new Promise<void>((resolve) => this.network.push(resolve));
    return page;
  };

  push(value: number) {
    this.log.push({ seq: this.next++, value });
    this.events.push({ event: this.log.at(-1) });
  }

  change(log: Scene["log"], news: Partial<News>, next = this.next) {
    Object.assign(this, { log, next });
    this.events.push(news);
  }

  deliver(n: number) {
    for (const news of this.events.splice(0, n)) this.watch.hear(news);
  }

  async settle() {
    this.deliver(Infinity);
    await turn();
    while (this.network.length > 0) {
      this.network.shift()!();
      await turn();
    }
  }
}

test("after random changes, delays, gaps and resets, the entries are the end of the log", async () => {
  for (let seed = 1; seed <= Number(process.env.TEST_EXAMPLES ?? 100); seed++) {
    let state = seed;
    const below = (n: number) => (state = (state * 48271) % 0x7fffffff) % n;
    const s = new Scene();
    const followed = follow(s.watch, s.page, { limit: 2 + below(20) });
    const where = (keeps: (seq: number) => boolean) => s.log.filter(({ seq }) => keeps(seq));
    const check = async () => {
      await s.settle();
      const { entries, hasOlder } = followed.snapshot;
      assert.deepEqual(entries, hasOlder ? s.log.slice(-entries.length) : s.log, `seed ${seed}`);
    };
    for (let step = 0; step < 100; step++) {
      const [choice, seq, value] = [below(40), 1 + below(s.next), below(2)];
      const [earlier, later] = [where((n) => n < seq), where((n) => n > seq)];
      if (choice < 12) s.push(value);
      else if (choice < 22) s.network.shift()?.();
      else if (choice < 30) s.deliver(1 + below(4));
      else if (choice === 30) void followed.loadOlder();
      else if (choice === 31) s.events = [{ missed: -1 }];
      else if (choice === 32) s.change(earlier, { missed: -1 }, seq);
      else if (choice > 36 || seq === s.next) await check();
      else if (choice === 33) s.change([...earlier, ...later], { event: { seq } });
      else if (choice === 34) s.change([...earlier, { seq, value }, ...later], { event: { seq, value } });
      else if (choice === 35) s.change(later, { event: { trimmed: seq + 1 } });
      else s.change([{ seq: 1, value }], { event: { seq: 1, value } }, 2);
      await turn();
      assert.ok(followed.snapshot.entries.every((entry, i, all) => entry.seq > (all[i - 1]?.seq ?? 0)));
    }
    do await Promise.all([followed.loadOlder(), check()]);
    while (followed.snapshot.hasOlder);
  }
});

test("appends need no reads, and the limit bounds both the entries and catching up", async () => {
  const s = new Scene();
  const followed = follow(s.watch, s.page, { limit: 6 });
  const seen = () => [s.reads, followed.snapshot.entries[0]?.seq];
  await s.settle();
  for (let i = 0; i < 100; i++) s.push(i);
  await s.settle();
  assert.deepEqual(seen(), [1, 95]);
  for (let i = 0; i < 100; i++) s.push(i);
  s.events = [{ missed: 100 }];
  await s.settle();
  assert.deepEqual(seen(), [3, 195]);
  await Promise.all([followed.loadOlder(), followed.loadOlder(), s.settle()]);
  assert.deepEqual(seen(), [4, 192]);
});

test("edits of values that JSON cannot compare", async () => {
  for (const make of [BigInt, (n: number) => new Set([n])]) {
    const { watch } = new Scene();
    const log = [1, 2].map((seq) => ({ seq, value: make(0) }));
    const followed = follow(watch, () => Promise.resolve(log));
    for (const entry of log) {
      await turn();
      entry.value = make(1);
      watch.hear({ event: entry });
    }
    await turn();
    assert.deepEqual(followed.snapshot.entries, log);
  }
});

test("an outage is retried, and revoked access ends the loop and drops the entries", async () => {
  const { watch } = new Scene();
  const seen: string[] = [];
  const followed = follow(watch, () =>
    seen.length > 0
      ? Promise.resolve([[1, "Python"], { seq: "2", value: "C" }])
      : Promise.reject(new Refused("UNAVAILABLE")),
  );
  await assert.rejects(async () => {
    for await (const { status, entries } of followed) {
      seen.push([status, ...entries.map(({ value }) => value)].join());
      if (status === "live") watch.close(new Refused("PERMISSION_DENIED", "revoked"));
    }
  }, /revoked/);
  assert.deepEqual([seen, followed.snapshot.entries], [["reconnecting", "live,Python,C"], []]);
});

test("a method that ignores the range is an error", async () => {
  const { watch } = new Scene();
  const followed = follow(watch, () => Promise.resolve([{ seq: 5, value: 0 }]));
  await followed.loadOlder();
  assert.match(String(followed.snapshot.error), /the page before 5 contains entry 5/);
  assert.ok((await watch.next()).done);
});
