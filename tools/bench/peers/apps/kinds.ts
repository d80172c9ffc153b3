// The workloads on Troupe.
import { Entity, failedPrecondition, log, table } from "troupe";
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

/** The log of run-collections. */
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

  async page() {
    return this.messages.last(20);
  }

  count() {
    return this.messages.next - 1;
  }
}

/** The account of run-transactions. */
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
