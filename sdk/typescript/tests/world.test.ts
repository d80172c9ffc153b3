/** Worlds: what a test sees of entities, and what it can do to them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { type AddressInfo, connect, createServer } from "node:net";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { type Calls, Entity, Refused } from "troupe";
import { World } from "troupe/test";
import { Chat, Guest, Limiter, Venue } from "./kinds/app.ts";
import { needs } from "./node.ts";

const paid = new Set<string>(); // by a payment service, which knows each key
let meddler: () => unknown = () => {};

/** Does what authors' entities do, and what they should not. */
class Jar extends Entity {
  static override version = 1;
  static override calls = {
    put: "durable",
    putSoon: "soon",
    putAnyhow: "volatile",
    all: "read",
    spoil: "read",
    divide: "durable",
    plan: "durable",
    tick: "durable",
    tell: "durable",
    handOver: "durable",
    greet: "durable",
    pay: "durable",
    wait: "durable",
    endWait: "durable",
    listen: "durable",
    meddle: "durable",
  } satisfies Calls<Jar>;
  items: unknown[] = [];
  waiting = 0;
  opened?: Date;

  put({ n }: { n: unknown }) {
    this.opened ??= new Date(this.now);
    this.items.push(n);
    this.publish(n);
    return this.items.length;
  }
  putSoon({ n }: { n: number }) {
    this.items.push(n);
  }
  putAnyhow({ n }: { n: number }) {
    this.items.push(n);
  }
  all() {
    return this.items;
  }
  spoil() {
    this.items.length = 0;
  }
  divide({ by }: { by: number }) {
    if (by === 0) throw new RangeError("by nothing");
    return 6 / by;
  }
  plan({ after, by }: { after: number; by: number }) {
    this.remind(this.due, { after }, { by });
  }
  due({ by }: { by: number }) {
    this.items.push(this.divide({ by }));
  }
  tick({ after }: { after: number }) {
    this.startTimer(this.due, { after }, { by: 1 });
  }
  tell({ to, n }: { to: string; n: number }) {
    this.cast(Jar, to).put({ n });
  }
  handOver({ to, n }: { to: string; n: number }) {
    this.send(Jar, to).put({ n });
  }
  greet() {
    this.send(Guest, "ann").notify({ text: "hello" });
  }
  pay() {
    paid.add(this.key);
    this.items.push(this.again);
    return paid.size;
  }
  wait() {
    this.waiting = this.call.number;
    return this.later<number>();
  }
  endWait({ reply }: { reply: number }) {
    this.answer(this.waiting, reply);
  }
  listen() {
    this.subscribe("jar:other");
  }
  override onEvent(_topic: string, event: number) {
    this.items.push(event);
  }
  async meddle() {
    await meddler();
  }
  static override upgrade(state: { only: number }, version: number) {
    return { items: [state.only, version], waiting: 0 };
  }
}

class Slow extends Entity {
  static override calls = {
    step: "durable",
    divide: "durable",
    askJar: "durable",
    askItself: "durable",
    fetch: "durable",
    quick: "read",
    old: "durable",
  } satisfies Calls<Slow>;
  steps = 0;

  async step({ ms }: { ms: number }) {
    await sleep(ms);
    return ++this.steps;
  }
  /** Waits as programs did before there were promises. */
  async old() {
    await new Promise<void>((resolve) => {
      const timer = setInterval(() => {
        if (++this.steps < 3) return;
        clearInterval(timer);
        resolve();
      }, 1000);
    });
    return this.steps;
  }
  async divide({ by }: { by: number }) {
    await sleep(1000);
    if (by === 0) throw new RangeError("by nothing");
    return 6 / by;
  }
  async askJar({ jar, by }: { jar: string; by: number }): Promise<number> {
    return this.ask(Jar, jar).divide({ by });
  }
  async askItself(): Promise<number> {
    return this.ask(Slow, this.id).quick();
  }
  async fetch({ port, file }: { port: number; file: string }) {
    const [[data], text] = await Promise.all([once(connect(port, "127.0.0.1"), "data"), readFile(file, "utf8")]);
    return String(data) + text.slice(0, 3);
  }
  quick() {
    return this.steps;
  }
}

describe("the design's examples, as their authors would test them", needs("troupe-world"), () => {
  test("a seat that nobody pays is free again", async () => {
    const world = new World(Venue, Guest);
    const opera = world.get(Venue, "opera");
    await opera.book({ seat: 7, guest: "ann" });
    await assert.rejects(opera.book({ seat: 7, guest: "bob" }), /taken/);
    await assert.rejects(opera.book({ seat: 0, guest: "bob" }), {
      status: "NOT_FOUND",
      message: "seats are numbered from 1 to 100",
    });
    await opera.book({ seat: 8, guest: "bob" });
    await opera.pay({ seat: 8 });
    assert.deepEqual((await world.state(world.get(Guest, "bob"))).notices, ["seat 8 is yours"]);
    await world.advance(15 * 60_000);
    assert.ok((await opera.free()).includes(7));
    assert.deepEqual((await world.state(opera)).booked, { 8: { guest: "bob" } });
  });

  test("a limiter fills up", async () => {
    const world = new World(Limiter);
    const one = world.get(Limiter, "10.0.0.7");
    const take = () => one.take({ perSecond: 5, burst: 2 });
    assert.deepEqual([await take(), await take()], [0, 0]);
    assert.ok(Math.abs((await take()) - 200) < 20);
    await world.advance(200);
    assert.equal(await take(), 0);
  });

  test("a chat is heard", async () => {
    const world = new World(Chat);
    const lobby = world.get(Chat, "lobby");
    assert.equal(await lobby.say({ name: "ann", text: "hello" }), 1);
    assert.deepEqual(await world.published(), [
      { from: "chat/lobby", topic: "chat:lobby", event: { number: 1, name: "ann", text: "hello" } },
    ]);
    await assert.rejects(lobby.say({ name: "ann", text: "" }), { status: "INVALID_ARGUMENT", message: /^text: / });
  });
});

describe("looking", needs("troupe-world"), () => {
  test("states", async () => {
    const world = new World({ now: Date.UTC(2030, 0) }, Jar);
    const jar = world.get(Jar, "a");
    assert.equal(await world.exists(jar), false);
    assert.deepEqual((await world.state(jar)).items, []);
    await jar.put({ n: 2n ** 70n });
    assert.equal(await world.exists(jar), true);
    const { items, opened } = await world.state(jar);
    assert.deepEqual(items, [2n ** 70n]);
    assert.equal(opened?.getUTCFullYear(), 2030);
    assert.deepEqual(await jar.all(), [2n ** 70n]);
  });

  test("messages and events", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    await jar.handOver({ to: "b", n: 5 });
    assert.deepEqual(await world.sent(), [{ from: "jar/a", to: "jar/b", method: "put", request: { n: 5 } }]);
    assert.deepEqual(await world.published(), [{ from: "jar/b", topic: "jar:b", event: 5 }]);
    await world.forget();
    assert.deepEqual([await world.sent(), await world.published()], [[], []]);
    await jar.listen();
    await world.get(Jar, "other").put({ n: 8 });
    await world.publish("jar:other", 9);
    assert.deepEqual(await jar.all(), [8, 9]);
  });

  test("reminders", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    await jar.plan({ after: 60_000, by: 2 });
    const [reminder] = await world.reminders(jar);
    assert.ok(Math.abs(reminder!.at - 60_000 - (await world.now())) < 100);
    assert.deepEqual({ ...reminder, at: 0 }, { method: "due", at: 0, every: 0, request: { by: 2 } });
    await world.advance(59_000);
    assert.deepEqual(await jar.all(), []);
    await world.advance(1000);
    assert.deepEqual(await jar.all(), [3]);
  });

  test("an answer that comes later", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    const waiting = jar.wait();
    await jar.endWait({ reply: 7 });
    assert.equal(await waiting, 7);
  });
});

describe("harm", needs("troupe-world"), () => {
  test("a crash loses what was not saved", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    for (const what of [undefined, jar]) {
      const before = await jar.all();
      await jar.put({ n: 1 });
      await jar.putSoon({ n: 2 });
      await world.crash(what);
      assert.deepEqual(await jar.all(), [...before, 1]);
      await jar.putSoon({ n: 3 });
      await world.advance(31_000);
      await world.crash(what);
      assert.deepEqual(await jar.all(), [...before, 1, 3]);
    }
  });

  test("a reload saves all but what is volatile", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    await jar.putSoon({ n: 1 });
    await world.reload(jar);
    await jar.putAnyhow({ n: 2 });
    assert.deepEqual(await jar.all(), [1, 2]);
    await world.reload();
    assert.deepEqual(await jar.all(), [1]);
  });

  test("a move takes memory along", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    await jar.putAnyhow({ n: 2 });
    await jar.tick({ after: 60_000 });
    await world.move();
    assert.deepEqual(await jar.all(), [2]);
    await world.advance(60_000);
    assert.deepEqual(await jar.all(), [2, 6]);
  });

  test("messages that get lost, or come later", async () => {
    const world = new World(Jar);
    const [jar, other] = [world.get(Jar, "a"), world.get(Jar, "b")];
    await world.lose(Jar);
    await jar.tell({ to: "b", n: 1 });
    await jar.tell({ to: "b", n: 2 });
    await world.lose(other);
    await jar.handOver({ to: "b", n: 3 });
    await world.advance(60_000);
    assert.deepEqual(await other.all(), [2, 3]);
    await world.delay(30_000);
    await jar.tell({ to: "b", n: 4 });
    assert.deepEqual(await other.all(), [2, 3]);
    await world.advance(30_000);
    assert.deepEqual(await other.all(), [2, 3, 4]);
  });

  test("a method that runs twice pays once", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    assert.equal(await jar.pay(), 1);
    await world.repeat();
    assert.equal(await jar.pay(), 2);
    assert.deepEqual(await jar.all(), [false, true]);
  });

  test("the state of an older class", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    await world.put(jar, { only: 7 });
    assert.deepEqual(await jar.all(), [7, 0]);
  });
});

describe("mistakes of the author are shown with their line", needs("troupe-world"), () => {
  test("a method that fails", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    await assert.rejects(jar.divide({ by: 0 }), (error: Refused) => {
      assert.equal(error.status, "INTERNAL");
      assert.match(error.message, /^RangeError: by nothing \(.*world\.test\.ts:\d+\)$/);
      assert.ok(error.cause instanceof RangeError);
      return true;
    });
    assert.equal(await jar.divide({ by: 1 }), 6);
  });

  test("a reminder that fails", async () => {
    const world = new World(Jar);
    await world.get(Jar, "a").plan({ after: 60_000, by: 0 });
    await assert.rejects(world.advance(60_000), /^Error: jar\/a due: RangeError: by nothing/);
  });

  test("a fault comes out at the end", async () => {
    const world = new World(Jar);
    void world.get(Jar, "a").divide({ by: 0 });
    await world.advance(1000);
    await assert.rejects(world.close(), /jar\/a divide: RangeError/);
    assert.throws(() => world.get(Jar, "a").all(), /this world is closed/);
  });

  test("a reader that writes", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    await jar.put({ n: 1 });
    await assert.rejects(
      jar.spoil(),
      /Jar\.spoil is "read" in `calls`, so a change would be lost.* \(.*world\.test\.ts:\d+\)/,
    );
    assert.deepEqual(await jar.all(), [1]);
  });

  test("a kind that is not there", async () => {
    const world = new World(Jar);
    assert.throws(() => world.get(Guest, "ann"), /new World\(Guest, …\)/);
    await assert.rejects(world.get(Jar, "a").greet(), /no kind guest/);
  });

  test("a method that uses the world", async () => {
    const world = new World(Jar);
    const jar = world.get(Jar, "a");
    meddler = () => jar.all();
    await assert.rejects(jar.meddle(), /cannot use the test world/);
  });
});

describe("async methods, in the world's time", needs("troupe-world"), () => {
  test("sleep takes no time", async () => {
    const world = new World(Slow);
    const before = await world.now();
    const one = world.get(Slow, "a", { timeout: 60_000 }).step({ ms: 9000 });
    const two = world.get(Slow, "b").step({ ms: 2500 });
    assert.equal(await world.get(Slow, "c").quick(), 0);
    assert.equal(await two, 1);
    assert.ok(Math.abs((await world.now()) - before - 2500) < 100);
    assert.equal(await one, 1);
    assert.ok(Math.abs((await world.now()) - before - 9000) < 100);
    assert.equal(await world.get(Slow, "d").old(), 3);
  });

  test("what takes too long", async () => {
    const world = new World(Slow);
    await assert.rejects(world.get(Slow, "a", { timeout: 60_000 }).step({ ms: 11_000 }), /timed out after 10 s/);
    assert.equal(await world.get(Slow, "a").quick(), 0);
  });

  test("asking another entity", async () => {
    const world = new World(Jar, Slow);
    const slow = world.get(Slow, "a");
    assert.equal(await slow.askJar({ jar: "b", by: 2 }), 3);
    await assert.rejects(
      slow.askJar({ jar: "b", by: 0 }),
      (error: Refused) => error.status === "INTERNAL" && error.cause instanceof RangeError,
    );
    await assert.rejects(slow.askItself(), { status: "FAILED_PRECONDITION" });
    await assert.rejects(slow.divide({ by: 0 }), (error: Refused) => error.cause instanceof RangeError);
  });

  test("a node that dies meanwhile", async () => {
    const world = new World(Slow);
    const step = world.get(Slow, "a").step({ ms: 2000 });
    await world.advance(1000);
    await world.crash();
    assert.equal(await step, 1);
  });

  test("sockets and files are waited for", async (t) => {
    const server = createServer((link) => link.end("news")).listen(0, "127.0.0.1");
    t.after(() => server.close());
    await once(server, "listening");
    const world = new World(Slow);
    const { port } = server.address() as AddressInfo;
    assert.equal(await world.get(Slow, "a").fetch({ port, file: fileURLToPath(import.meta.url) }), "news/**");
  });
});

class Post extends Entity {
  static override calls = { write: "durable", take: "durable" } satisfies Calls<Post>;

  write(): void {
    this.send(Post, "b").take({ n: 1 });
  }

  take({ n }: { n: number }): void {
    throw new Refused("NOT_FOUND", `no box ${n}`);
  }
}

test("an unhandled rejection is reported and kept", needs("troupe-world"), async () => {
  const world = new World(Post);
  const post = world.get(Post, "a");
  await assert.rejects(post.write(), /failed and is parked/);
  assert.deepEqual(await world.outbox(post), [
    { to: "post/b", method: "take", request: { n: 1 }, status: "NOT_FOUND", parked: true },
  ]);
});
