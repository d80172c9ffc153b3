import {
  alreadyExists,
  type Calls,
  Entity,
  failedPrecondition,
  type GivenUp,
  index,
  keepHistory,
  notFound,
  type Outcome,
  policy,
} from "troupe";
import { Gig, type Listing } from "./gig.ts";
import { Ledger } from "./ledger.ts";
import { createPayment, refundPayment, type Signed, signed, verify } from "./payments.ts";
import { settings } from "./settings.ts";
import { internal } from "./shared.ts";
import { User } from "./user.ts";

export type Ticket = {
  order: string;
  gig: Listing;
  seat: number;
  status: "held" | "paid" | "released" | "refunding" | "refunded";
  reason?: "expired" | "cancelled" | "declined" | "unavailable" | "called_off"; // why the seat was given up
  heldUntil: number;
  payUrl?: string;
};

/**
 * The purchase of one seat. The order decides every race between the buyer, the clock, the provider and the organiser.
 *
 *     held ─── payment ──▶ paid ─── gig called off ──▶ refunding ──▶ refunded
 *       └──▶ released ─── late payment ───────────────────┘
 */
export class Order extends Entity {
  static override kind = "order";
  static override calls = {
    details: "read",
    cancel: "durable",
    webhook: ["durable", signed],
    open: internal,
    callOff: internal,
    forgetBuyer: internal,
  } satisfies Calls<Order>;
  static mine = index(this, { by: "buyer", fields: ["summary"] }); // an order's id sorts by time
  static sales = index(this, { by: "org", where: "payment", fields: ["summary"] });
  static access = policy(this, {
    roles: (order, caller) => order.buyer === caller.name && "buyer",
    parent: ["org", "org"],
    calls: { details: "buyer", cancel: "buyer", webhook: "@anybody" }, // the provider signs its requests
    view: ["buyer", "member"],
    queries: { mine: "@self", sales: { of: "org", roles: "member" } },
  });

  // An order is about money and changes rarely. A gig has no history, because it would slow down a busy on-sale.
  static history = keepHistory({ changes: 100, days: 30, redact: ["payUrl", "url", "signature"] });

  static override version = 1;
  static override upgrade(state: { saved?: Ticket | null }) {
    return { ...state, org: state.saved?.gig.org ?? "" };
  }

  org = "";
  saved: Ticket | null = null;
  buyer: string | null = null;
  payment: string | null = null; // the provider's id, once the buyer has been charged

  open({ gig, seat }: { gig: Listing; seat: number }): void {
    if (this.saved) throw alreadyExists("This order exists already.");
    const heldUntil = this.now + settings.HOLD_SECONDS * 1000;
    this.saved = { order: this.id, gig, seat, status: "held", heldUntil };
    this.org = gig.org;
    this.buyer = this.caller.name;
    this.also(User, this.buyer).addTicket({ order: this.id });
    this.remind(this.release, { at: heldUntil }, { reason: "expired" });
    this.startTask(createPayment, { order: this.id, cents: gig.cents, title: gig.title }, { done: this.created });
  }

  created(outcome: Outcome<typeof createPayment>): void {
    if (this.ticket.status !== "held") return; // the webhook or the clock was faster
    if (outcome.status === "ok") this.update({ payUrl: outcome.result.url });
    else this.release({ reason: "unavailable" });
  }

  /** Receives the provider's verdict, which can come early, late or several times. */
  webhook(request: Signed): void {
    const { payment, status } = verify(request, this.id);
    if (payment === this.payment) return;
    if (status === "declined") {
      this.release({ reason: "declined" });
      return;
    }
    // The provider shows a refused webhook to its customer, who has to refund this charge.
    if (this.payment) throw failedPrecondition(`This order was already paid with ${this.payment}.`);
    this.payment = payment;
    this.book("sale", payment);
    if (this.ticket.status === "held") {
      this.forget(this.release);
      this.send(Gig, this.ticket.gig.id).mark({ seat: this.ticket.seat, as: "sold" });
      this.update({ status: "paid" });
    } else {
      this.refund({ payment }); // another buyer may have the seat by now
    }
  }

  details(): Ticket {
    return this.ticket;
  }

  cancel(): void {
    if (this.ticket.status === "paid") throw failedPrecondition("This ticket is already paid for.");
    this.release({ reason: "cancelled" });
  }

  callOff(): void {
    if (this.ticket.status === "paid" && this.payment) {
      this.freeSeat("called_off");
      this.refund({ payment: this.payment });
    } else {
      this.release({ reason: "called_off" });
    }
  }

  /** A paid seat stays sold, and a later refund still reaches the card. */
  forgetBuyer(): void {
    this.buyer = null;
    this.release({ reason: "cancelled" });
  }

  release({ reason }: { reason: Ticket["reason"] }): void {
    if (this.ticket.status !== "held") return;
    this.forget(this.release);
    this.freeSeat(reason);
    this.update({ status: "released" });
  }

  refund({ payment }: { payment: string }): void {
    this.update({ status: "refunding" });
    this.startTask(refundPayment, { payment }, { done: this.refunded });
  }

  refunded({ status, input }: Outcome<typeof refundPayment>): void {
    if (status === "ok") {
      this.book("refund", input.payment);
      this.update({ status: "refunded" });
    } else {
      this.remind(this.refund, { after: 3_600_000 }, input); // the money is owed, so never give up
    }
  }

  /** A deleted account refuses updates. Any other refused message stays parked, for an operator to see. */
  override onGivenUp({ kind, method, status }: GivenUp): void {
    if (kind !== User.kind || status !== "NOT_FOUND") throw new Error(`${kind} refused ${method}: ${status}`);
  }

  override view() {
    return this.saved && { ...this.summary, hasPayUrl: this.saved.payUrl !== undefined };
  }

  /** Members see the summary too, so it has neither the buyer nor the payment link. */
  get summary(): Pick<Ticket, "gig" | "seat" | "status" | "reason"> {
    const { gig, seat, status, reason } = this.ticket;
    return { gig, seat, status, reason };
  }

  private get ticket(): Ticket {
    if (!this.saved) throw notFound("There is no such order.");
    return this.saved;
  }

  private update(change: Partial<Ticket>): void {
    if (this.buyer && change.status && this.ticket.status === "held") {
      this.send(User, this.buyer).updateTicket({ order: this.id, status: change.status });
    }
    this.saved = { ...this.ticket, ...change };
  }

  private freeSeat(reason: Ticket["reason"]): void {
    this.ticket.reason = reason;
    this.send(Gig, this.ticket.gig.id).mark({ seat: this.ticket.seat, as: "free" });
  }

  private book(type: "sale" | "refund", payment: string): void {
    const { order, gig, seat } = this.ticket;
    this.send(Ledger, gig.org).record({ type, order, payment, title: gig.title, seat, cents: gig.cents, at: this.now });
  }
}
