/** Kinds for worker.test.ts, whose methods do what authors' methods may do, good or bad. */
/* eslint @typescript-eslint/only-throw-error: "off" -- authors throw what they like */
import { existsSync, rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { aborted, type Calls, Entity, type GivenUp, notFound } from "troupe";
import * as v from "valibot";
import { z } from "zod";

interface Item {
  name: string;
  n: number;
}

class Line {
  text = "x";
}

export class Box extends Entity {
  static override version = 2;
  static override idle = 60_000;
  static override events = z.union([z.string(), z.object({ name: z.string() })]);
  static override calls = {
    put: {
      keep: "durable",
      text: "Put something in.",
      reply: z.number(),
      request: z.object({ name: z.string(), n: z.int().default(1) }),
    },
    spoil: "durable",
    peek: "read",
    touch: "volatile",
    end: "soon",
    everything: "durable",
    wrong: "durable",
    wait: "soon",
    countTwice: "read",
  } satisfies Calls<Box>;
  items: Item[] = [];
  count = 0;
  waiting: number[] = [];
  note?: string;

  put({ name, n = 1 }: { name: string; n?: number }) {
    this.items.push({ name, n });
    this.count += n;
    return this.count;
  }

  /** Changes everything, and then does not end well. */
  spoil({ how }: { how: string }): unknown {
    this.items.push({ name: "spoilt", n: 1 });
    this.count = -1;
    this.send(Box, "other").put({ name: "spoilt" });
    const items = this.items as unknown[];
    switch (how) {
      case "refuse":
        throw aborted("no");
      case "throw":
        throw new RangeError("this is\nspoilt");
      case "text":
        throw "a text";
      case "NaN":
        return void (this.items[0]!.n = NaN);
      case "class":
        return void items.push(new Line());
      case "function":
        return void items.push(() => 7);
      case "symbol":
        return void items.push(Symbol("x"));
      case "circle":
        return void items.push({ all: items });
      case "undefined":
        return void (this.count = undefined as never);
      case "bytes":
        return void items.push(Buffer.from("x"));
      case "half":
        return void (this.note = "\ud83c");
      case "await":
        return void items.push(sleep(1));
      default:
        return { reply: Infinity };
    }
  }

  peek() {
    return this.count;
  }

  touch() {
    this.count++;
  }

  countTwice() {
    return 2 * this.count;
  }

  end() {
    this.delete();
  }

  // ---- effects ----

  everything() {
    this.send(Box, "b", { after: 1500 }).put({ name: "x", n: 2 });
    this.cast(Box, "c").touch();
    this.cast("counter", "visits").addOne({ by: 1 });
    this.remind(this.due, { at: this.now + 60_000, every: 3_600_000, catchUp: "each" }, { why: "rent" });
    this.remind(this.due, { after: 1000, label: "once" }, { why: "x" });
    this.remind(this.refuses, { at: new Date(this.now) });
    this.forget(this.due, "other");
    this.startTimer(this.due, { after: 250 }, { why: "tea" });
    this.stopTimer(this.due, "other");
    this.publish({ name: "news" });
    this.publish({ any: "thing" }, "elsewhere");
    this.subscribe("weather");
    this.unsubscribe("traffic");
    this.answer(5, { name: "late" });
    this.refuse(6, notFound("gone"));
    this.stop();
    return this.key;
  }

  due({ why }: { why: string }) {
    this.items.push({ name: why, n: this.call.missed ?? 0 });
  }

  refuses() {
    throw notFound("nobody hears this");
  }

  wrong({ how }: { how: string }) {
    if (how === "argument") this.send(Box, "b").put({ name: 7 as never });
    if (how === "method") (this.send(Box, "b") as any).due({ why: "" });
    if (how === "name") this.send<any>("box", "b")['put","x'](5);
    if (how === "id") this.cast(Box, "").touch();
    if (how === "ask") void this.ask(Box, "b").peek();
    if (how === "event") this.publish(5);
    if (how === "plan") this.remind(() => 5, { after: 5 });
    if (how === "time") this.remind(this.refuses, { after: NaN });
    if (how === "value") this.publish({ at: NaN }, "elsewhere");
  }

  wait() {
    this.waiting.push(this.call.number);
    return this.later<Item>();
  }

  override onStart() {
    this.subscribe("weather");
    if (this.id === "counting") this.count = 7;
  }

  override onEvent(topic: string, event: Item) {
    this.items.push({ name: `${topic}: ${event.name}`, n: event.n });
  }

  override onGivenUp({ kind, id, method, status, text }: GivenUp) {
    this.items.push({ name: `${kind}/${id} ${method} ${status} ${text}`, n: 0 });
  }

  override view() {
    return this.count;
  }

  static override upgrade(state: { total: number }, version: number) {
    return { count: state.total * version };
  }
}

export class Slow extends Entity {
  static override calls = {
    step: "durable",
    countOf: "durable",
    tooSlow: { keep: "durable", timeout: 200 },
    quick: "durable",
    isStopped: "read",
    touchBox: "read",
    forgets: "durable",
    talk: "read",
    waitFor: "durable",
    compute: "durable",
  } satisfies Calls<Slow>;
  steps = 0;

  async step({ ms }: { ms: number }) {
    await sleep(ms);
    this.steps++;
    return this.steps;
  }

  async countOf({ box }: { box: string }) {
    const [one, two] = await Promise.all([
      this.ask(Box, box, { timeout: 2000 }).put({ name: "asked" }),
      this.ask(Box, box).peek(),
    ]);
    return (this.steps = one + two);
  }

  async tooSlow() {
    this.steps = -1;
    const { signal } = this.call;
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    console.log("told to stop");
    this.steps = -2;
    this.stop(); // too late
  }

  quick() {
    this.steps++;
    return this.steps;
  }

  async touchBox() {
    const replies: unknown[] = await Promise.all([this.ask(Box, "b").touch()]);
    return replies[0] === undefined;
  }

  async isStopped() {
    await sleep(1);
    return this.call.signal.aborted;
  }

  /** Leaves something behind that acts when the call is over. */
  forgets() {
    setTimeout(() => this.stop(), 10);
  }

  async talk() {
    console.log("before");
    await sleep(5);
    console.warn("after %d", 7);
  }

  async waitFor({ file }: { file: string }) {
    while (!existsSync(file)) await sleep(5);
  }

  /** Blocks the worker until the file exists. With `twice`, removes the file and blocks again. */
  async compute({ file, twice }: { file: string; twice?: boolean }) {
    while (!existsSync(file));
    await sleep(100);
    if (!twice) return;
    rmSync(file);
    while (!existsSync(file));
  }
}

export class Plain extends Entity {
  static override calls = {
    add: "durable",
    rename: ["durable", v.object({ name: v.string() })],
    talk: "read",
    big: "read",
    swell: "durable",
    hang: { keep: "durable", timeout: 1500 },
    reject: "volatile",
    same: "durable",
  } satisfies Calls<Plain>;
  n = 0;

  add() {
    return ++this.n;
  }

  rename({ name }: { name: string }) {
    return name;
  }

  same() {}

  talk() {
    console.log("printed", { n: this.n });
    console.error("told");
  }

  big({ mib }: { mib: number }) {
    return "x".repeat(mib << 20);
  }

  swell() {
    this.n = -1000;
    return this.big({ mib: 17 });
  }

  hang() {
    for (;;) this.n++;
  }

  reject() {
    void Promise.reject(new Error("nobody catches this"));
  }
}
