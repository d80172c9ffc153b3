import { type Calls, Entity, log, policy } from "troupe";
import { z } from "zod";
import { internal } from "./shared.ts";

export type Booking = {
  type: "sale" | "refund";
  order: string;
  payment: string;
  title: string;
  seat: number;
  cents: number;
  at: number;
};

/** An organisation's books, under the organisation's id. A message takes effect once, so nothing is booked twice. */
export class Ledger extends Entity {
  static override kind = "ledger";
  static override calls = {
    page: ["read", z.object({ before: z.int().positive().optional() })],
    open: internal,
    record: internal,
  } satisfies Calls<Ledger>;
  static access = policy(this, { parent: ["org", "org"], calls: { page: "member" }, view: "member" });

  org = "";
  cents = { sale: 0, refund: 0 };
  bookings = log<Booking>();

  open() {
    this.org = this.id;
  }

  record(booking: Booking) {
    this.bookings.push(booking);
    this.cents[booking.type] += booking.cents;
  }

  async page(range: { before?: number }) {
    return { cents: this.cents, bookings: await this.bookings.last(25, range) };
  }

  override view() {
    return this.cents;
  }
}
