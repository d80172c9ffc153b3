/** The example of docs/reference/policies.md, verbatim. */
import { Entity, policy } from "troupe";

export class Booking extends Entity {
  static override calls = { cancel: "durable" } as const;
  static access = policy(this, {
    roles: (booking, caller) => booking.user === caller.name && "buyer",
    parent: ["org", "orgId"],
    calls: { cancel: ["buyer", "owner"] },
    view: ["buyer", "owner", "staff"],
  });
  user = "";
  orgId = "";
  cancelled = false;

  cancel() {
    this.cancelled = true;
  }
}
