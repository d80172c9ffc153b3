// A purchase takes a seat from a venue, money from a wallet and quota from a team, or nothing at all.
import { alreadyExists, type Calls, Entity, failedPrecondition, invalidArgument, resourceExhausted } from "troupe";

const PRICE_CENTS = 900;

export class Venue extends Entity {
  static override calls = { buy: "durable", sold: "read" } satisfies Calls<Venue>;
  owners = new Map<string, string>(); // seat: user

  buy({ seat, user, team }: { seat: string; user: string; team: string }) {
    if (this.owners.has(seat)) throw alreadyExists(`seat ${seat} is taken`);
    this.owners.set(seat, user);
    this.also(Wallet, user).take({ cents: PRICE_CENTS });
    this.also(Team, team).useTicket();
    this.publish({ sold: seat }); // only if the wallet and the team agree
    return { seat, cents: PRICE_CENTS };
  }

  sold() {
    return [...this.owners.keys()];
  }
}

export class Wallet extends Entity {
  static override calls = { add: "durable", take: "durable", balance: "read" } satisfies Calls<Wallet>;
  cents = 0;

  add({ cents }: { cents: number }) {
    this.cents += checkAmount(cents);
  }

  take({ cents }: { cents: number }) {
    if (checkAmount(cents) > this.cents) throw failedPrecondition(`only ${this.cents} cents are left`);
    this.cents -= cents;
  }

  balance() {
    return this.cents;
  }
}

export class Team extends Entity {
  static override calls = { useTicket: { keep: "durable", internal: true }, left: "read" } satisfies Calls<Team>;
  tickets = 2;

  useTicket() {
    if (this.tickets === 0) throw resourceExhausted("the team has no tickets left");
    this.tickets--;
  }

  left() {
    return this.tickets;
  }
}

function checkAmount(cents: number): number {
  if (!Number.isSafeInteger(cents) || cents <= 0) throw invalidArgument("cents must be a positive integer");
  return cents;
}
