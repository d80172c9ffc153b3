/** Watching topics, on a node that keeps events as a test says. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { setImmediate as turn, setTimeout as pause } from "node:timers/promises";
import { Client, type News, type Watch } from "../src/client/index.ts";
import { Code } from "../src/client/rpc.ts";
import { unread } from "../src/client/watch.ts";
import { Reader, Writer } from "../src/client/wire.ts";
import { Refused } from "../src/errors.ts";
import { MockNode, until, type Asked, type Told } from "./client_mock.ts";
import { installSteadyClock } from "./support/steady_clock.ts";

installSteadyClock();

interface Wanted {
  topic: string;
  token: string;
  latest: boolean;
}

/** Keeps events of topics. A token is the number of those that were before it. */
class Topics {
  events = new Map<string, string[]>();
  forgotten = new Map<string, number>();
  views = new Map<string, string>();
  forbidden = new Set<string>();
  whyWaiting = "";
  polls: string[][] = [];
  left: string[] = [];
  #waiting = new Set<() => void>();

  async publish(topic: string, ...events: string[]): Promise<void> {
    this.events.set(topic, [...(this.events.get(topic) ?? []), ...events]);
    for (const wake of [...this.#waiting]) wake();
    await turn();
  }

  #news({ topic, token, latest }: Wanted): Buffer | undefined {
    const events = this.events.get(topic) ?? [];
    let at = token ? Number(token) : events.length;
    let missed = Math.max(0, (this.forgotten.get(topic) ?? 0) - at);
    const resync = !token || missed > 0;
    if (missed) at = events.length;
    if (!resync && at === events.length) return undefined;
    if (latest && events.length - at > 1) {
      missed = events.length - 1 - at;
      at = events.length - 1;
    }
    const news = new Writer().text(1, topic).text(2, String(events.length));
    for (; at < events.length; at++)
      news.bytes(
        3,
        new Writer()
          .text(1, String(at + 1))
          .text(3, events[at]!)
          .finish(),
      );
    const view = resync ? this.views.get(topic) : undefined;
    return news
      .number(4, Number(resync))
      .number(5, missed)
      .number(6, Number(view !== undefined))
      .text(8, view ?? "")
      .text(13, this.whyWaiting)
      .finish();
  }

  answer = async (call: Asked): Promise<Told> => {
    const wanted: Wanted[] = [];
    let waitMs = 0;
    for (const of = new Reader(call.payload); of.next();)
      if (of.field === 1) wanted.push(readWatch(of.bytes()));
      else if (of.field === 2) waitMs = of.number();
      else if (of.field === 4) this.left.push(...wanted.map(({ topic }) => topic));
    this.polls.push(wanted.map(({ topic }) => topic));
    if (wanted.some(({ topic }) => this.forbidden.has(topic)))
      return { code: Code.PERMISSION_DENIED, message: "not for you" };
    const end = performance.now() + waitMs;
    const look = () => wanted.flatMap((one) => this.#news(one) ?? []);
    let told = look();
    while (told.length === 0 && performance.now() < end) {
      await new Promise<void>((resolve) => {
        const wake = () => {
          clearTimeout(late);
          this.#waiting.delete(wake);
          resolve();
        };
        const late = setTimeout(wake, end - performance.now()).unref();
        this.#waiting.add(wake);
      });
      told = look();
    }
    const reply = new Writer();
    for (const news of told) reply.bytes(1, news);
    return { payload: reply.finish() };
  };
}

function readWatch(message: Buffer): Wanted {
  const watch = { topic: "", token: "", latest: false };
  for (const of = new Reader(message); of.next();)
    if (of.field === 1) watch.topic = of.text();
    else if (of.field === 2) watch.token = of.text();
    else if (of.field === 3) watch.latest = of.number() === 1;
  return watch;
}

async function take(watch: Watch, count: number): Promise<News[]> {
  const news: News[] = [];
  while (news.length < count) news.push((await watch.next()).value as News);
  return news;
}

const eventsOf = (news: News[]) => news.map(({ event }) => event as unknown);

let topics: Topics;
let node: MockNode;
let troupe: Client;
beforeEach(async () => {
  topics = new Topics();
  node = await new MockNode(topics.answer).start();
  troupe = new Client(node.address);
});
afterEach(async () => {
  await troupe.close();
  await node.kill();
});

test("events come in order", async () => {
  const watch = await troupe.watch("chat").begun();
  const numbers = Array.from({ length: 100 }, (_, i) => i);
  for (const i of numbers) await topics.publish("chat", String(i));
  assert.deepEqual(eventsOf(await take(watch, 100)), numbers);
});

test("a topic below $query/ without an index is an ordinary topic", async () => {
  const watch = await troupe.watch("$query/42").begun();
  await topics.publish("$query/42", "7");
  assert.deepEqual(eventsOf(await take(watch, 1)), [7]);
});

test("a live query reports why it waits, and ends its poll", async () => {
  topics.whyWaiting = "building";
  const reasons: string[] = [];
  const pages = troupe.watchQuery("gig", "all", { onWaiting: (reason) => reasons.push(reason) });
  await until(() => topics.polls.length >= 3);
  assert.deepEqual(reasons, ["building"]);
  pages.close();
  await until(() => topics.left.includes("$query/gig/all"));
});

test("an unreadable event or view is a gap", async () => {
  topics.views.set("chat:a", "{");
  const watch = await troupe.watch("chat:a").begun();
  await topics.publish("chat:a", "{", "7");
  const news = await take(watch, 3);
  assert.deepEqual(
    [eventsOf(news), news.map(({ missed }) => missed)],
    [
      [undefined, undefined, 7],
      [-1, -1, 0],
    ],
  );
});

test("closing a watch ends its poll at the node", async () => {
  const [closed] = await Promise.all(["room:a", "inbox:ann"].map((topic) => troupe.watch(topic).begun()));
  await until(() => topics.polls.flat().length >= 4, "both wait");
  closed!.close();
  await until(() => topics.left.length > 0, "the node is told");
  assert.deepEqual(topics.left, ["room:a"]);
});

test("what the entity shows comes first", async () => {
  topics.views.set("chat:a", '{"lines": 1}');
  const watch = await troupe.watch("chat:a").begun();
  await topics.publish("chat:a", "2");
  assert.deepEqual(await take(watch, 2), [
    { topic: "chat:a", token: "0", now: { lines: 1 }, missed: 0 },
    { topic: "chat:a", token: "1", event: 2, missed: 0 },
  ]);
});

test("it goes on where it was", async () => {
  await topics.publish("chat", "1", "2", "3");
  const watch = troupe.watch("chat", { after: "1" });
  assert.deepEqual(eventsOf(await take(watch, 2)), [2, 3]);
  await node.kill();
  await topics.publish("chat", "4");
  await node.start();
  assert.deepEqual(eventsOf(await take(watch, 1)), [4]);
});

test("missing events are noticed", async () => {
  topics.views.set("chat", "12");
  await topics.publish("chat", "1", "2", "3");
  topics.forgotten.set("chat", 2);
  const watch = troupe.watch("chat", { after: "1" });
  assert.deepEqual(await take(watch, 1), [{ topic: "chat", token: "3", now: 12, missed: 1 }]);
});

test("only the latest event", async () => {
  await topics.publish("price", "1", "2", "3");
  const watch = troupe.watch("price", { after: "0", latest: true });
  assert.deepEqual(await take(watch, 1), [{ topic: "price", token: "3", event: 3, missed: 2 }]);
});

test("only the latest event for one, and all for another", async () => {
  await topics.publish("price", "1", "2", "3");
  const [all, latest] = [false, true].map((latest) => troupe.watch("price", { after: "0", latest }));
  assert.deepEqual(eventsOf(await take(all!, 3)), [1, 2, 3]);
  assert.deepEqual(eventsOf(await take(latest!, 1)), [3]);
});

test("many watches share polls", async () => {
  const watches = Array.from({ length: 400 }, (_, i) => troupe.watch(`t${i % 200}`));
  await until(() => topics.polls.length >= 8);
  assert.deepEqual(
    topics.polls.map((poll) => poll.length),
    [64, 64, 64, 8, 64, 64, 64, 8],
  );
  for (let i = 0; i < 200; i++) await topics.publish(`t${i}`, String(i));
  const told = await Promise.all(watches.map((watch) => take(watch, 1)));
  assert.deepEqual(
    eventsOf(told.flat()),
    watches.map((_, i) => i % 200),
  );
  assert.ok(topics.polls.flat().length < 200 * 64);
});

test("a busy topic leaves the others alone", async () => {
  for (let i = 0; i < 100; i++) troupe.watch(`quiet${i}`);
  const busy = await troupe.watch("busy").begun();
  for (let i = 0; i < 50; i++) {
    await topics.publish("busy", String(i));
    await take(busy, 1);
  }
  assert.ok(topics.polls.filter((poll) => poll.length > 1).length < 25);
});

test("who is refused takes nobody along", async () => {
  topics.forbidden.add("secret");
  const [news, secret] = [troupe.watch("news"), troupe.watch("secret")];
  await assert.rejects(secret.next(), (error) => error instanceof Refused && error.status === "PERMISSION_DENIED");
  assert.deepEqual(await secret.next(), { done: true, value: undefined });
  await assert.rejects(troupe.watch("secret").begun(), /not for you/);
  await news.begun();
  await topics.publish("news", "1");
  assert.deepEqual(eventsOf(await take(news, 1)), [1]);
});

test("who was refused with others is polled as before", async () => {
  topics.forbidden.add("secret");
  troupe.watch("news", { after: "0" });
  await assert.rejects(troupe.watch("secret", { after: "0" }).next());
  const before = topics.polls.length;
  await pause(1500);
  assert.ok(topics.polls.length <= before + 3, `${topics.polls.length - before} polls`);
});

test("it ends when it, its signal or the client is closed", async () => {
  const leave = new AbortController();
  const watches = [troupe.watch("a"), troupe.watch("b", { signal: leave.signal }), troupe.watch("c")] as const;
  const ends = watches.map((watch) => watch.next());
  await pause(10);
  watches[0].close();
  assert.equal((await ends[0]!).done, true);
  leave.abort();
  assert.equal((await ends[1]!).done, true);
  await troupe.close();
  assert.equal((await ends[2]!).done, true);
});

test("a loop that is left ends it", async () => {
  await topics.publish("a", "1");
  for await (const { event } of troupe.watch("a", { after: "0" })) {
    assert.equal(event, 1);
    break;
  }
  await troupe.watch("b").begun();
  const polls = () => topics.polls.filter((poll) => poll.includes("a")).length;
  const before = polls();
  await topics.publish("a", "2");
  await topics.publish("a", "3");
  assert.equal(polls(), before);
});

test("who does not read is not polled", async () => {
  const { max } = unread;
  unread.max = 10;
  try {
    const watch = await troupe.watch("chat").begun();
    const numbers = Array.from({ length: 100 }, (_, i) => i);
    for (const i of numbers) {
      await topics.publish("chat", String(i));
      await pause(1);
    }
    assert.ok(topics.polls.length < 20);
    assert.deepEqual(eventsOf(await take(watch, 100)), numbers);
  } finally {
    unread.max = max;
  }
});
