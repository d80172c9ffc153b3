/** A kind for values/sale.test.ts, whose state is large enough for batches. */
import { type Calls, Entity, failedPrecondition } from "troupe";

let views = 0;

export class Sale extends Entity {
  static override calls = { buy: { keep: "durable", repeatable: true }, pay: "durable" } satisfies Calls<Sale>;
  plan = "x".repeat(4096);
  sold: number[] = [];
  paid = 0;

  /** Calls of one batch return the same `views`. */
  buy({ seat }: { seat: number }) {
    this.sold.push(seat);
    this.send(Sale, "till").pay({ cents: seat });
    if (seat < 0) throw failedPrecondition("declined");
    return { place: this.sold.length - 1, views };
  }

  pay({ cents }: { cents: number }) {
    this.paid += cents;
  }

  override view() {
    views++;
    return this.sold.length;
  }
}
