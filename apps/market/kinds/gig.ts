import { alreadyExists, type Calls, Entity, failedPrecondition, index, notFound, policy, table } from "troupe";
import { z } from "zod";
import { Order } from "./order.ts";
import { internal, SEATS_MAX, stableId } from "./shared.ts";

export type Listing = {
  id: string;
  org: string;
  by: string;
  title: string;
  city?: string;
  startsAt: number;
  cents: number;
};
type Seat = "free" | "held" | "sold";

const POSTER = ["by", "title", "city", "startsAt", "cents"] as const;

/** A gig and its seats. It handles one call at a time, so no two buyers get the same seat. */
export class Gig extends Entity {
  static override kind = "gig";
  static override calls = {
    checkout: ["durable", z.object({ seat: z.int().positive() })],
    orderOf: ["read", z.object({ seat: z.int().positive() })],
    open: internal,
    mark: internal,
    callOff: internal,
  } satisfies Calls<Gig>;
  static upcoming = index(this, { order: "startsAt", where: "isOnSale", fields: POSTER });
  static byCity = index(this, { by: "city", order: "startsAt", where: "isOnSale", fields: POSTER });
  static access = policy(this, {
    parent: ["org", "org"],
    calls: { checkout: "@user", orderOf: "member" },
    view: "@anybody",
    queries: { upcoming: "@anybody", byCity: "@anybody" },
  });

  static override version = 2;
  static override upgrade({ listing, ...state }: { listing?: Listing | null; isOff: boolean }) {
    if (!listing) return state;
    const { org, by, title, startsAt, cents } = listing;
    return { ...state, org, by, title, startsAt, cents, isOnSale: !state.isOff && startsAt > Date.now() };
  }

  org = "";
  by = "";
  title = "";
  city = ""; // a gig without a city is only in `upcoming`
  startsAt = 0;
  cents = 0;
  isOnSale = false;
  isOff = false;
  seats: Seat[] = []; // seat 1 comes first
  orders = table<string>(); // the order of each seat that is not free

  open({ listing, seats }: { listing: Listing; seats: number }): void {
    const { org, by, title, city = "", startsAt, cents } = listing;
    Object.assign(this, { org, by, title, city, startsAt, cents, isOnSale: true });
    this.seats = new Array<Seat>(seats).fill("free");
    this.remind(this.unlist, { at: startsAt });
  }

  /** Holds a seat for the caller, and returns the id of the new order. */
  checkout({ seat }: { seat: number }): string {
    const gig = this.listing;
    if (!gig || seat > this.seats.length) throw notFound("There is no such seat.");
    if (this.isOff || this.now >= gig.startsAt) throw failedPrecondition("This gig is no longer on sale.");
    if (this.seats[seat - 1] !== "free") throw alreadyExists(`Seat ${seat} is taken. Please choose another.`);

    const order = stableId(this.now, this.key, this.caller.name, seat);
    this.orders.set(String(seat), order);
    this.mark({ seat, as: "held" });
    this.also(Order, order).open({ gig, seat }); // one transaction: there is no held seat without an order
    return order;
  }

  async orderOf({ seat }: { seat: number }): Promise<string> {
    const order = await this.orders.get(String(seat));
    if (!order) throw notFound(`Seat ${seat} has no order.`);
    return order;
  }

  mark({ seat, as }: { seat: number; as: Seat }): void {
    this.seats[seat - 1] = as;
    if (as === "free") this.orders.delete(String(seat));
  }

  async callOff(): Promise<void> {
    this.isOff = true;
    this.unlist();
    for (const { value: order } of await this.orders.first(SEATS_MAX)) this.send(Order, order).callOff();
  }

  unlist(): void {
    this.isOnSale = false;
    this.forget(this.unlist);
  }

  /** The view is public, so it names no buyer and no order. */
  override view() {
    return { listing: this.listing, isOff: this.isOff, seats: this.seats };
  }

  private get listing(): Listing | null {
    const { id, org, by, title, city, startsAt, cents } = this;
    return org ? { id, org, by, title, city, startsAt, cents } : null;
  }
}
