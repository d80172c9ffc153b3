/** Kinds that contain the snippets of docs/guides verbatim. manual.test.ts runs them. */
import { alreadyExists, type Calls, Entity, failedPrecondition, type GivenUp, notFound, policy } from "troupe";
import { z } from "zod";

export class Cart extends Entity {
  static override kind = "cart";
  static override calls = { add: "durable", discard: "durable" } satisfies Calls<Cart>;
  items: Record<string, number> = {};

  add({ item }: { item: string }) {
    this.items[item] = (this.items[item] ?? 0) + 1;
  }

  discard() {
    this.delete();
  }
}

export class Account extends Entity {
  static override renamed = { funds: "cents" };
  funds = 0;
  static removed = ["nickname", "address.fax", "orders.*.note"];
  static override calls = { balance: "read" } satisfies Calls<Account>;

  balance() {
    return this.funds;
  }
}

export class Note extends Entity {
  static override calls = { create: "durable", share: "durable", show: "read" } satisfies Calls<Note>;
  static access = policy(this, {
    roles: (note, caller) => (note.owner === caller.name ? "owner" : note.readers.includes(caller.name) && "reader"),
    calls: { create: "@user", share: "owner", show: ["owner", "reader"] },
  });
  owner = "";
  readers: string[] = [];
  text = "";

  create({ text }: { text: string }) {
    if (this.owner) throw alreadyExists("the note exists");
    this.owner = this.caller.name;
    this.text = text;
  }

  share({ user }: { user: string }) {
    this.readers.push(user);
  }

  show() {
    return this.text;
  }
}

export class Folder extends Entity {
  static override calls = { preview: "read" } satisfies Calls<Folder>;
  static access = policy(this, { calls: { preview: "@user" } });

  async preview({ note }: { note: string }) {
    return await this.ask(Note, note).show();
  }
}

export class Wallet extends Entity {
  static override calls = {
    spend: ["durable", z.object({ cents: z.number().int().positive() })],
    balance: { keep: "read", timeout: 30_000, text: "Returns the balance." },
  } satisfies Calls<Wallet>;
  cents = 100;

  spend({ cents }: { cents: number }) {
    if (cents > this.cents) throw failedPrecondition("insufficient funds");
    this.cents -= cents;
  }

  balance() {
    return this.cents;
  }
}

export class Room extends Entity {
  static override calls = { say: "durable" } satisfies Calls<Room>;
  lines: string[] = [];

  say({ text }: { text: string }) {
    this.lines = [...this.lines, text].slice(-20);
    this.publish({ text });
  }

  override view() {
    return this.lines;
  }
}

export class Limiter extends Entity {
  static override calls = { take: { keep: "volatile", ids: false } } satisfies Calls<Limiter>;
  tokens = 0;
  at = 0;

  take({ perSecond, burst }: { perSecond: number; burst: number }) {
    this.tokens = Math.min(burst, this.tokens + ((this.now - this.at) / 1000) * perSecond);
    this.at = this.now;
    if (this.tokens < 1) return false;
    this.tokens--;
    return true;
  }
}

export class Guest extends Entity {
  static override calls = { notify: "durable" } satisfies Calls<Guest>;
  notices: string[] = [];

  notify({ text }: { text: string }) {
    this.notices.push(text);
  }
}

export class Hall extends Entity {
  static override calls = { report: "read" } satisfies Calls<Hall>;
  guests: string[] = [];

  static override version = 1;

  static override upgrade(state: any) {
    return { ...state, guests: Object.values(state.booked) };
  }

  report() {
    return this.guests;
  }
}

export const payments = {
  keys: [] as string[],
  charge(cents: number, options: { idempotencyKey: string; signal: AbortSignal }) {
    this.keys.push(options.idempotencyKey);
    return Promise.resolve(`paid ${cents}`);
  },
};

export class Desk extends Entity {
  static override calls = {
    tell: "durable",
    bill: "durable",
    spendAndFail: "durable",
    charge: "durable",
    sell: "durable",
    order: "durable",
    forgetOrder: "durable",
    type: "volatile",
    wait: { keep: "volatile", ids: false },
    release: "durable",
    giveUp: "durable",
  } satisfies Calls<Desk>;
  latest = "";
  receipt = "";
  typing = false;
  failures: string[] = [];
  expired: string[] = [];
  waiting: number[] = [];

  async tell() {
    this.cast(Guest, "ann").notify({ text: "bob is typing" });
    this.send(Guest, "ann").notify({ text: "your seat is ready" });
    const cents = await this.ask(Wallet, "ann").balance();
    return cents;
  }

  bill({ cents, times }: { cents: number; times: number }) {
    for (let i = 0; i < times; i++) this.send(Wallet, "ann").spend({ cents });
  }

  override onGivenUp({ method, status }: GivenUp) {
    this.failures.push(`${method}: ${status}`);
  }

  async spendAndFail() {
    this.send(Wallet, "ann").spend({ cents: 1 });
    await this.ask(Wallet, "ann").spend({ cents: 10 });
    throw notFound("too late");
  }

  sell() {
    throw failedPrecondition("Sold out", { code: "sold_out", data: { next: "2031-01-01" } });
  }

  async charge({ cents }: { cents: number }) {
    this.receipt = await payments.charge(cents, { idempotencyKey: this.key, signal: this.call.signal });
  }

  order({ order }: { order: string }) {
    this.remind(this.expire, { after: 15 * 60_000, label: order }, { order });
  }

  forgetOrder({ order }: { order: string }) {
    this.forget(this.expire, order);
  }

  expire({ order }: { order: string }) {
    this.expired.push(order);
  }

  type() {
    this.typing = true;
    this.startTimer(this.clearTyping, { after: 3000 });
  }

  clearTyping() {
    this.typing = false;
  }

  override onStart() {
    this.subscribe("room:lobby");
  }

  override onEvent(topic: string, event: { text: string }) {
    this.latest = `${topic}: ${event.text}`;
  }

  wait() {
    this.waiting.push(this.call.number);
    return this.later<string>();
  }

  release({ text }: { text: string }) {
    for (const number of this.waiting) this.answer(number, text);
    this.waiting = [];
  }

  giveUp() {
    for (const number of this.waiting) this.refuse(number, notFound("nobody comes"));
    this.waiting = [];
  }
}

export class Club extends Entity {
  static override calls = { join: "durable" } satisfies Calls<Club>;

  join() {
    this.remind(this.digest, { cron: "0 7 * * MON", zone: "Europe/Berlin" });
  }

  digest() {
    this.publish("digest");
  }

  override onWatch(user: string) {
    this.publish({ joined: user });
  }

  override onUnwatch(user: string) {
    this.publish({ left: user });
  }
}
