/** Things for sale. Every user may call them, and `cancel` checks its caller itself. */
import { alreadyExists, type Calls, Entity, notFound, permissionDenied, policy } from "troupe";

export class Offer extends Entity {
  static override calls = { place: "durable", cancel: "durable" } satisfies Calls<Offer>;
  static access = policy(this, { calls: { place: "@user", cancel: "@user" } });
  seller = "";
  title = "";

  /** Offers something. The caller is its seller. */
  place({ title }: { title: string }) {
    if (this.seller) throw alreadyExists("There is an offer of this name already.");
    this.seller = this.caller.name;
    this.title = [...title].slice(0, 200).join("");
  }

  /** Takes the offer back. */
  cancel() {
    if (!this.seller) throw notFound("There is no such offer.");
    if (this.caller.name !== this.seller) throw permissionDenied("Only the seller may cancel.");
    this.delete();
  }
}
