import { alreadyExists, type Calls, Entity, policy } from "troupe";

export class Venue extends Entity {
  static override calls = { book: "durable" } satisfies Calls<Venue>;
  static access = policy(this, { calls: { book: "@user" } });
  seats: Record<string, string> = {}; // fields are the saved state

  book({ seat, guest }: { seat: string; guest: string }) {
    if (this.seats[seat]) throw alreadyExists(`seat ${seat} is taken`);
    this.seats[seat] = guest;
    return { seat, guest };
  }
}
