import { alreadyExists, type Calls, Entity, failedPrecondition, notFound, permissionDenied, policy } from "troupe";
import { z } from "zod";
import { CITIES } from "./cities.ts";
import { Gig, type Listing } from "./gig.ts";
import { Ledger } from "./ledger.ts";
import { id, internal, line, newId, SEATS_MAX } from "./shared.ts";
import { User } from "./user.ts";

const MEMBERS_MAX = 50;
const GIGS_MAX = 50;

const announcement = z.object({
  title: line,
  city: z.enum(CITIES).optional(),
  startsAt: z.int().max(Date.UTC(2200, 0)),
  cents: z.int().min(100).max(1_000_000),
  seats: z.int().min(1).max(SEATS_MAX),
});

/** An organisation that puts on gigs. All members have the same rights. */
export class Org extends Entity {
  static override kind = "org";
  static override calls = {
    create: ["durable", z.object({ name: line })],
    join: ["durable", z.object({ invitation: id })],
    remove: ["durable", z.object({ user: id })],
    announce: ["durable", announcement],
    callOff: ["durable", z.object({ gig: id })],
    invite: "read",
    drop: internal,
  } satisfies Calls<Org>;
  static access = policy(this, {
    roles: (org, caller) => org.members.has(caller.name) && "member",
    calls: {
      create: "@user",
      join: "@user",
      invite: "member",
      remove: "member",
      announce: "member",
      callOff: "member",
    },
    view: "member",
  });

  name = "";
  members = new Map<string, string>(); // the name to show, by user
  invitation: string | null = null; // admits one person
  gigs: Listing[] = [];
  hasLedger = false;

  /** Earlier releases did not open the ledger, and until then it admits no member. */
  override onStart(): void {
    if (!this.name || this.hasLedger) return;
    this.send(Ledger, this.id).open();
    this.hasLedger = true;
  }

  create({ name }: { name: string }): void {
    if (this.name) throw alreadyExists("This organisation exists already.");
    this.name = name;
    this.also(Ledger, this.id).open();
    this.hasLedger = true;
    this.admitCaller();
  }

  join({ invitation }: { invitation: string }): void {
    if (this.members.has(this.caller.name)) return;
    if (invitation !== this.invitation) throw permissionDenied("This invitation is not valid. Ask for a new one.");
    if (this.members.size >= MEMBERS_MAX) throw failedPrecondition(`${this.name} already has ${MEMBERS_MAX} members.`);
    this.admitCaller();
  }

  remove({ user }: { user: string }): void {
    if (!this.members.has(user)) throw notFound("There is no such member.");
    this.drop({ user });
    this.also(User, user).left({ org: this.id });
  }

  drop({ user }: { user: string }): void {
    this.members.delete(user);
    if (this.members.size === 0 && this.upcoming().length > 0) {
      throw failedPrecondition(`${this.name} needs a member while it has gigs. Invite one, or call them off.`);
    }
    this.invitation = this.members.size > 0 ? newId(this.now) : null; // the former member knows the old one
  }

  /** Puts a gig on sale, and returns its id. */
  announce({ seats, ...details }: z.infer<typeof announcement>): string {
    if (details.startsAt <= this.now) throw failedPrecondition("The gig must start in the future.");
    if (this.upcoming().length >= GIGS_MAX) throw failedPrecondition(`You already have ${GIGS_MAX} gigs on sale.`);
    const listing = { ...details, id: newId(this.now), org: this.id, by: this.name };
    this.gigs = [...this.upcoming(), listing];
    this.also(Gig, listing.id).open({ listing, seats });
    return listing.id;
  }

  callOff({ gig }: { gig: string }): void {
    if (!this.upcoming().some((each) => each.id === gig)) throw notFound("This gig is not on sale.");
    this.gigs = this.gigs.filter((each) => each.id !== gig);
    this.also(Gig, gig).callOff();
  }

  /** The invitation is not in the view, which a removed member can receive for five more seconds. */
  invite(): string | null {
    return this.invitation;
  }

  override view() {
    const members = [...this.members].map(([user, name]) => ({ user, name }));
    const gigs = this.gigs.map(({ id, title, city, startsAt }) => ({ id, title, city, startsAt }));
    return { name: this.name, members, gigs: gigs.sort((a, b) => a.startsAt - b.startsAt) };
  }

  private admitCaller(): void {
    const { name: user, claims } = this.caller;
    this.members.set(user, line.safeParse(claims.name).data ?? user);
    this.invitation = newId(this.now);
    this.also(User, user).joined({ org: this.id, name: this.name });
  }

  private upcoming(): Listing[] {
    return this.gigs.filter((gig) => gig.startsAt > this.now);
  }
}
