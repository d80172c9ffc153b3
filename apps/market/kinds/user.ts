import { type Calls, Entity, failedPrecondition, notFound, type Outcome, policy, task } from "troupe";
import { z } from "zod";
import { mailDigest } from "./mail.ts";
import { Order, type Ticket } from "./order.ts";
import { Org } from "./org.ts";
import { internal, line } from "./shared.ts";

const HOLDS_MAX = 4;
const ORGS_MAX = 10; // `close` leaves them all in one transaction, which has room for 16 entities

/** Removes a user's name from all their orders. Each order then leaves the index, so no cursor is needed. */
export const forgetOrders = task(async (user: string, t): Promise<void> => {
  for (;;) {
    const { rows } = await t.query(Order, "mine", { eq: user });
    if (rows.length === 0) return;
    for (const { id } of rows) await t.ask(Order, id).forgetBuyer();
  }
});

/** An account, under the user's login name. */
export class User extends Entity {
  static override kind = "user";
  static removed = ["tickets", "revision"];
  static override calls = {
    startDigest: ["durable", z.object({ zone: line })],
    stopDigest: "durable",
    close: "durable",
    addTicket: internal,
    updateTicket: internal,
    joined: internal,
    left: internal,
  } satisfies Calls<User>;
  static access = policy(this, {
    calls: { startDigest: "@self", stopDigest: "@self", close: "@self" },
    view: "@self",
  });

  holds = new Set<string>(); // the orders that wait for a payment
  orgs: { org: string; name: string }[] = [];
  digestTo: string | null = null;
  isClosing = false;

  /** A refusal undoes the whole checkout. */
  addTicket({ order }: Pick<Ticket, "order">): void {
    this.requireOpen();
    if (this.holds.size >= HOLDS_MAX)
      throw failedPrecondition(`Pay for or release your ${HOLDS_MAX} held seats first.`);
    this.holds.add(order);
  }

  /** Refuses if the account was deleted meanwhile, because a success would create it again. */
  updateTicket({ order, status }: Pick<Ticket, "order" | "status">): void {
    if (!this.holds.has(order)) throw notFound("This account has no such hold.");
    if (status !== "held") this.holds.delete(order);
  }

  joined(membership: { org: string; name: string }): void {
    this.requireOpen();
    if (this.orgs.length >= ORGS_MAX) throw failedPrecondition(`You are already in ${ORGS_MAX} organisations.`);
    this.orgs.push(membership);
  }

  left({ org }: { org: string }): void {
    this.orgs = this.orgs.filter((each) => each.org !== org);
  }

  /** The address comes from the login, so nobody can subscribe a stranger. */
  startDigest({ zone }: { zone: string }): void {
    this.requireOpen();
    const { email, email_verified } = this.caller.claims;
    if (typeof email !== "string" || email_verified !== true) {
      throw failedPrecondition("Your login has no verified email address.");
    }
    this.digestTo = email;
    this.remind(this.digest, { cron: "0 8 * * MON", zone }, { to: email, zone });
  }

  stopDigest(): void {
    this.digestTo = null;
    this.forget(this.digest);
  }

  digest(recipient: { to: string; zone: string }): void {
    this.startTask(mailDigest, recipient);
  }

  /** Deletes the account. If an organisation cannot do without the user, it refuses, and nothing changes. */
  close(): void {
    if (this.isClosing) return;
    for (const { org } of this.orgs.splice(0)) this.also(Org, org).drop({ user: this.id });
    this.isClosing = true;
    this.stopDigest();
    this.erase();
  }

  erase(): void {
    this.forget(this.erase); // an earlier release made this reminder periodic
    this.startTask(forgetOrders, this.id, { done: this.erased });
  }

  erased({ status }: Outcome<typeof forgetOrders>): void {
    if (status === "ok") this.delete();
    else this.remind(this.erase, { after: 60_000 });
  }

  override view() {
    return { orgs: this.orgs, digestTo: this.digestTo };
  }

  private requireOpen(): void {
    if (this.isClosing) throw failedPrecondition("This account is being deleted.");
  }
}
