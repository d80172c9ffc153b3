/** An organization and its bookings. */
import { type Calls, Entity, policy, table, task } from "../../src/index.ts";

export const print = task(async (_: undefined, t) => {
  t.emit("ticket");
  await new Promise((resolve) => setTimeout(resolve, 60_000));
});

export class Org extends Entity {
  static override calls = { found: "durable", setRole: "durable", addGig: "transaction" } satisfies Calls<Org>;
  static access = policy(this, {
    roles: (org, caller) => org.members.get(caller.name),
    calls: { found: "@user", setRole: "owner", addGig: ["owner", "staff"] },
    view: ["owner", "staff"],
  });
  members = table<string>();
  gigs = 0;

  found() {
    this.members.set(this.caller.name, "owner");
  }
  setRole({ user, role }: { user: string; role: string }) {
    this.members.set(user, role);
  }
  addGig() {
    return ++this.gigs;
  }
  override view() {
    return this.gigs;
  }
}

export class Booking extends Entity {
  static override calls = {
    open: "durable",
    give: { keep: "durable", repeatable: true },
    cancel: "transaction",
    print: "durable",
  } satisfies Calls<Booking>;
  static access = policy(this, {
    roles: (booking, caller) => (booking.user === caller.name || caller.claims["for"] === booking.user) && "buyer",
    parent: [Org, "org"],
    calls: { cancel: ["buyer", "owner"], give: "buyer", print: "buyer" },
    view: ["buyer", "owner", "staff"],
    output: "buyer",
  });
  org: string | number = "";
  user = "";
  seen: string[] = [];

  open({ org, user }: { org: string; user: string }) {
    this.org = org;
    this.user = user;
  }
  give({ to }: { to: string }) {
    this.user = to;
  }
  cancel() {
    return "cancelled";
  }
  print() {
    this.startTask(print);
  }
  override onWatch(user: string) {
    this.seen.push(user);
  }
  override view() {
    return this.user;
  }
}
