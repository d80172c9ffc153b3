import { alreadyExists, type Calls, Entity, policy } from "troupe";

/** A quantity of goods or money, such as balance/tea or balance/ann. */
export class Balance extends Entity {
  static override calls = { add: "durable", take: { keep: "durable", internal: true } } satisfies Calls<Balance>;
  static access = policy(this, {}); // only orders and operators change a balance
  amount = 0;

  add({ amount }: { amount: number }) {
    this.amount += amount;
  }

  take({ order, amount }: { order: string; amount: number }): void {
    const ok = amount <= this.amount;
    if (ok) this.amount -= amount;
    this.send(Order, order).result({ from: this.id, amount, ok });
  }
}

type Step = { from: string; amount: number };

export class Order extends Entity {
  static override calls = { place: "durable", result: { keep: "durable", internal: true } } satisfies Calls<Order>;
  static access = policy(this, {}); // a request names the price and the account, so no user may place one
  status: "new" | "open" | "confirmed" | "cancelled" = "new";
  todo: Step[] = [];
  done: Step[] = [];

  place({ item, account, price }: { item: string; account: string; price: number }) {
    if (this.status !== "new") throw alreadyExists("the order was already placed");
    this.status = "open";
    this.todo.push({ from: item, amount: 1 }, { from: account, amount: price });
    this.remind(this.cancel, { after: 24 * 3_600_000 });
    this.next();
  }

  result({ ok, ...step }: Step & { ok: boolean }) {
    if (ok) this.done.push(step);
    if (ok && this.status === "open") this.next();
    else this.cancel();
  }

  next() {
    const step = this.todo.shift();
    if (step) {
      this.send(Balance, step.from).take({ order: this.id, amount: step.amount });
    } else {
      this.status = "confirmed";
      this.forget(this.cancel);
    }
  }

  cancel() {
    this.status = "cancelled";
    for (const { from, amount } of this.done.splice(0)) this.send(Balance, from).add({ amount });
    this.forget(this.cancel);
  }
}
