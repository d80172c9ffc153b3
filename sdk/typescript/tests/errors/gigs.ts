/** Kinds and tasks that refuse, for the tests of this folder. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Calls, Entity, failedPrecondition, type GivenUp, type Outcome, Refused, task } from "troupe";

export const FIELDS = { code: "sold_out", data: { next: new Date("2031-01-01") } };
const runs = new Map<string, number>();

export const reserve = task({ attempts: 1 }, async (how: string, t) => {
  if (how === "ask") await t.ask(Gig, "g").book({ seat: 7 });
  if (how === "bug") throw new RangeError("a bug");
  throw failedPrecondition("sold out", FIELDS);
});

export class Gig extends Entity {
  static override calls = {
    book: "durable",
    large: "durable",
    crash: "durable",
    hang: { keep: "durable", timeout: 1 },
    defer: "durable",
    sayOnce: "durable",
    runs: "read",
    confirm: "durable",
  } satisfies Calls<Gig>;
  count = 0;

  book(_: { seat?: number }) {
    throw failedPrecondition("sold out", FIELDS);
  }

  large() {
    throw failedPrecondition("sold out", { code: "sold_out", data: "x".repeat(17 << 20) });
  }

  crash(_: { seat?: number }) {
    throw new RangeError("a bug");
  }

  async hang() {
    await sleep(60_000, undefined, { signal: this.call.signal });
  }

  defer() {
    this.startTimer(this.expire, { after: 0 }, this.call.number);
    this.later();
  }

  expire(number: number) {
    this.refuse(number, failedPrecondition("sold out", FIELDS));
  }

  /** Refuses the entity's first run. */
  sayOnce({ status, text }: { status: string; text: string }) {
    runs.set(this.id, this.runs() + 1);
    if (this.runs() === 1) throw new Refused(status, text);
  }

  runs() {
    return runs.get(this.id) ?? 0;
  }

  confirm() {
    this.count++;
    return this.again;
  }
}

export class Fan extends Entity {
  static override calls = {
    relay: "durable",
    inspect: "durable",
    join: "durable",
    tell: "durable",
    start: "durable",
    plan: "durable",
    heard: "read",
  } satisfies Calls<Fan>;
  news: unknown = null;

  async relay({ to = "g", method }: { to?: any; method: "book" | "crash" }) {
    await this.ask(Gig, to)[method]({ seat: 7 });
  }

  async inspect() {
    try {
      await this.ask(Gig, "g").book({ seat: 7 });
      return;
    } catch (error) {
      const { code, data, reason, applicationMessage } = error as Refused;
      return { code, data, reason, applicationMessage };
    }
  }

  join() {
    this.also(Gig, "g").book({ seat: 7 });
  }

  tell() {
    this.send(Gig, "g").book({ seat: 7 });
  }

  start(how: string) {
    this.startTask(reserve, how, { done: this.reserved });
  }

  plan(when: object) {
    this.remind(this.tell, when);
  }

  reserved({ error }: Outcome<typeof reserve>) {
    this.news = error;
  }

  override onGivenUp(message: GivenUp) {
    this.news = message;
  }

  heard() {
    return this.news;
  }
}
