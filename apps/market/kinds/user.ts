import { type Calls, Entity, failedPrecondition, notFound, policy, table } from "troupe";
import { z } from "zod";
import { mailDigest } from "./mail.ts";
import { Order, type Ticket } from "./order.ts";
import { Org } from "./org.ts";
import { id, internal, line } from "./shared.ts";

const ERASED_AT_ONCE = 1000; // the most that one read of a table returns
const HOLDS_MAX = 4;
const ORGS_MAX = 10; // `close` leaves them all in one transaction, which has room for 16 entities

/** An account, under the user's login name. */
export class User extends Entity {
  static override kind = "user";
  static override calls = {
    ticket: ["read", z.object({ order: id })],
    history: ["read", z.object({ before: id.optional() })],
    startDigest: ["durable", z.object({ zone: line })],
    stopDigest: "durable",
    close: "durable",
    addTicket: internal,
    updateTicket: internal,
    joined: internal,
    left: internal,
  } satisfies Calls<User>;
  static access = policy(this, {
    calls: { ticket: "@self", history: "@self", startDigest: "@self", stopDigest: "@self", close: "@self" },
    view: "@self",
  });

  tickets = table<Ticket>(); // a copy of each order, by its id
  revision = 0; // of `tickets`: it tells the pages when to read them
  holds = new Set<string>(); // the orders that wait for a payment
  orgs: { org: string; name: string }[] = [];
  digestTo: string | null = null;
  isClosing = false;

  async ticket({ order }: { order: string }): Promise<Ticket> {
    const ticket = await this.tickets.get(order);
    if (!ticket) throw notFound("You have no such ticket.");
    return ticket;
  }

  history(range: { before?: string }) {
    return this.tickets.last(24, range);
  }

  /** A refusal undoes the whole checkout. */
  addTicket(ticket: Ticket): void {
    this.requireOpen();
    if (this.holds.size >= HOLDS_MAX)
      throw failedPrecondition(`Pay for or release your ${HOLDS_MAX} held seats first.`);
    this.holds.add(ticket.order);
    this.tickets.set(ticket.order, ticket);
    this.revision++;
  }

  async updateTicket(ticket: Ticket): Promise<void> {
    await this.ticket(ticket); // refuses if the account was deleted meanwhile; a success would create it again
    if (ticket.status !== "held") this.holds.delete(ticket.order);
    this.tickets.set(ticket.order, ticket);
    this.revision++;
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
    for (const { org } of this.orgs.splice(0)) this.also(Org, org).drop({ user: this.id });
    this.isClosing = true;
    this.stopDigest();
    this.remind(this.erase, { every: 1000 });
  }

  async erase(): Promise<void> {
    const batch = await this.tickets.first(ERASED_AT_ONCE);
    for (const { key: order } of batch) {
      this.send(Order, order).forgetBuyer();
      this.tickets.delete(order);
    }
    if (batch.length < ERASED_AT_ONCE) this.delete();
  }

  override view() {
    return { orgs: this.orgs, digestTo: this.digestTo, revision: this.revision };
  }

  private requireOpen(): void {
    if (this.isClosing) throw failedPrecondition("This account is being deleted.");
  }
}
