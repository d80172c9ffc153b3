// The kinds of the backlog benchmark.
import { Entity, table, task } from "troupe";

const DAY = 86_400_000;
const PAGE = 1000;

export const empty = task(() => {});

export class Counter extends Entity {
  static calls = { add: "durable", pass: "durable", get: "read" };
  n = 0;

  add() {
    this.n++;
  }

  pass({ to }) {
    this.send(Counter, to).add();
  }

  get() {
    return this.n;
  }
}

export class Shop extends Entity {
  static calls = {
    sell: "durable",
    hold: "durable",
    holdMany: "durable",
    tell: "durable",
    store: "durable",
    readAll: "read",
    finished: "read",
  };
  tasks = 0;
  items = table();

  sell({ label, withTask }) {
    this.send(Counter, this.id).add();
    this.hold({ label });
    if (withTask) this.startTask(empty, null, { done: this.ran, label });
  }

  ran() {
    this.tasks++;
  }

  finished() {
    return this.tasks;
  }

  hold({ label }) {
    this.remind(this.expire, { after: DAY, label }, { label });
  }

  holdMany({ from, count }) {
    for (let i = from; i < from + count; i++) this.hold({ label: String(i) });
  }

  expire() {}

  tell({ prefix, count }) {
    for (let i = 0; i < count; i++) this.send(Counter, `${prefix}-${i}`).add();
  }

  store({ from, count }) {
    for (let i = from; i < from + count; i++) this.items.set(String(i), { label: String(i), at: this.now + DAY });
  }

  async readAll() {
    let count = 0;
    for (let page, after; (page = await this.items.first(PAGE, { after })).length > 0; after = page.at(-1).key)
      count += page.length;
    return count;
  }
}
