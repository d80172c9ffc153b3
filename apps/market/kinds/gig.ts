import { alreadyExists, type Calls, Entity, failedPrecondition, notFound, policy, table } from "troupe";
import { z } from "zod";
import { Order } from "./order.ts";
import { internal, SEATS_MAX, stableId } from "./shared.ts";
import { Site } from "./site.ts";

export type Listing = { id: string; org: string; by: string; title: string; startsAt: number; cents: number };
type Seat = "free" | "held" | "sold";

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
  static access = policy(this, {
    parent: ["org", "org"],
    calls: { checkout: "@user", orderOf: "member" },
    view: "@anybody",
  });

  static override version = 1;
  static override upgrade(state: { listing?: Listing | null }) {
    return { ...state, org: state.listing?.org ?? "" };
  }

  org = "";
  listing: Listing | null = null;
  isOff = false;
  seats: Seat[] = []; // seat 1 comes first
  orders = table<string>(); // the order of each seat that is not free

  open({ listing, seats }: { listing: Listing; seats: number }): void {
    this.org = listing.org;
    this.listing = listing;
    this.seats = new Array<Seat>(seats).fill("free");
    this.send(Site, "main").list(listing);
    this.remind(this.unlist, { at: listing.startsAt });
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
    if (this.listing) this.send(Site, "main").unlist(this.listing);
    this.forget(this.unlist);
  }

  /** The view is public, so it names no buyer and no order. */
  override view() {
    return { listing: this.listing, isOff: this.isOff, seats: this.seats };
  }
}
