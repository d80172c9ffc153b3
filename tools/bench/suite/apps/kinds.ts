// The workloads on Troupe.
import { randomBytes } from "node:crypto";
import { alreadyExists, Entity, failedPrecondition, log, table } from "troupe";
import type { Change, Fill, Transfer } from "./requests.ts";

export class Counter extends Entity {
  static override calls = { add: "durable", count: "read" } as const;
  n = 0;

  add() {
    return ++this.n;
  }

  count() {
    return this.n;
  }
}

/** Keeps the items in the state, so each commit saves all of them. */
export class Big extends Entity {
  static override calls = { fill: "durable", add: { keep: "durable", repeatable: true }, count: "read" } as const;
  n = 0;
  items: string[] = [];

  fill({ items }: Fill) {
    this.items.push(...items);
    return 0;
  }

  add({ at, text }: Change) {
    this.items[at] = text;
    return ++this.n;
  }

  count() {
    return this.n;
  }
}

/** Keeps one entry per item, as the peers do. */
export class Keyed extends Entity {
  static override calls = { fill: "durable", add: "durable", count: "read" } as const;
  n = 0;
  items = table<string>();

  fill({ first, items }: Fill) {
    items.forEach((item, i) => this.items.set(`i${first + i}`, item));
    return 0;
  }

  add({ at, text }: Change) {
    this.items.set(`i${at}`, text);
    return ++this.n;
  }

  count() {
    return this.n;
  }
}

const MESSAGE_BYTES = 500;

/** The log of the section `collections`. */
export class Chat extends Entity {
  static override calls = { grow: "durable", add: "durable", page: "read", count: "read" } as const;
  messages = log<string>();

  grow({ by }: { by: number }) {
    for (let i = 0; i < by; i++) this.add();
    return by;
  }

  add() {
    return this.messages.push("".padEnd(MESSAGE_BYTES, String(Math.random())));
  }

  async page(range: { before?: number }) {
    return this.messages.last(20, range);
  }

  count() {
    return this.messages.next - 1;
  }
}

/** The account of the section `transactions`. */
export class Account extends Entity {
  static override calls = {
    open: "durable",
    add: "durable",
    transfer: "durable",
    balance: "read",
    count: "read",
  } as const;
  cents = 0;
  transfers = 0;

  open({ cents }: { cents: number }) {
    return (this.cents = cents);
  }

  add({ cents }: { cents: number }) {
    this.cents += cents;
  }

  transfer({ to, cents }: Transfer): number {
    if (cents > this.cents) throw failedPrecondition("not enough money");
    this.cents -= cents;
    this.also(Account, to).add({ cents });
    return ++this.transfers;
  }

  balance() {
    return this.cents;
  }

  count() {
    return this.transfers;
  }
}

/** The chat of docs/guides/collections.md, with methods that do only a part of `say`. */
export class Room extends Entity {
  static override calls = {
    fill: "durable",
    say: "durable",
    push: "durable",
    knows: "read",
    page: "read",
    count: "read",
  } as const;
  messages = log<string>();
  seen = table<number>();

  fill({ by, text }: { by: number; text: string }) {
    for (let i = 0; i < by; i++) this.seen.set(randomBytes(16).toString("hex"), this.messages.push(text));
  }

  async say({ id, text }: { id: string; text: string }) {
    if (await this.seen.has(id)) return;
    const seq = this.messages.push(text);
    this.seen.set(id, seq);
    this.publish({ seq, value: text });
  }

  push({ text }: { text: string }) {
    const seq = this.messages.push(text);
    this.publish({ seq, value: text });
  }

  async knows({ id }: { id: string }) {
    return this.seen.has(id);
  }

  async page() {
    return this.messages.last(20);
  }

  count() {
    return this.messages.next - 1;
  }
}

/** Keeps a page of messages in its state. */
export class Board extends Entity {
  static override calls = { put: "durable", page: "read" } as const;
  entries: { seq: number; value: string }[] = [];

  put({ entries }: Pick<Board, "entries">) {
    this.entries = entries;
  }

  page() {
    return this.entries;
  }
}

/** The wallet of docs/guides/transactions.md. `open` gives it its money, so that it is stored. */
export class Wallet extends Entity {
  static override calls = { open: "durable", take: { keep: "durable", internal: true }, balance: "read" } as const;
  cents = 0;

  open() {
    this.cents = 1000;
  }

  take({ cents }: { cents: number }) {
    if (cents > this.cents) throw failedPrecondition("insufficient funds");
    this.cents -= cents;
  }

  balance() {
    return this.cents;
  }
}

/** The venue of docs/guides/transactions.md. */
export class Venue extends Entity {
  static override calls = { buy: "durable", count: "read" } as const;
  owners = new Map<string, string>();

  buy({ seat, user }: { seat: string; user: string }) {
    if (this.owners.has(seat)) throw alreadyExists(`seat ${seat} is taken`);
    this.owners.set(seat, user);
    this.also(Wallet, user).take({ cents: 900 });
  }

  count() {
    return this.owners.size;
  }
}

/** A venue without numbered seats. Its state stays small, so the state's size cannot hide the wait for wallets. */
export class Hall extends Entity {
  static override calls = { buy: "durable", count: "read" } as const;
  sold = 0;

  buy({ user }: { user: string }) {
    this.sold++;
    this.also(Wallet, user).take({ cents: 900 });
  }

  count() {
    return this.sold;
  }
}
