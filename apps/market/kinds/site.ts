import { type Calls, Entity, policy, table } from "troupe";
import { z } from "zod";
import type { Listing } from "./gig.ts";
import { settings } from "./settings.ts";
import { id, internal } from "./shared.ts";

const keyOf = (gig: Listing) => `${new Date(gig.startsAt).toISOString()}/${gig.id}`;

/** `site/main` has what a visitor needs first: the programme, and where to log in. */
export class Site extends Entity {
  static override kind = "site";
  static override calls = {
    login: "read",
    programme: ["read", z.object({ after: id.optional() })],
    list: internal,
    unlist: internal,
  } satisfies Calls<Site>;
  static access = policy(this, { calls: { login: "@anybody", programme: "@anybody" }, view: "@anybody" });

  gigs = table<Listing>(); // by starting time
  revision = 0; // of `gigs`: a view cannot hold the table, so it tells the pages when to read it

  /** The pages ask for this at run time, so one build serves every installation. */
  login() {
    const { TROUPE_JWT_ISSUER: issuer, TROUPE_JWT_AUDIENCE: audience, OIDC_CLIENT_ID: clientId } = settings;
    return issuer && audience ? { issuer, audience, clientId } : null;
  }

  programme(range: { after?: string }) {
    return this.gigs.first(24, range);
  }

  list(gig: Listing) {
    this.gigs.set(keyOf(gig), gig);
    this.revision++;
  }

  unlist(gig: Listing) {
    this.gigs.delete(keyOf(gig));
    this.revision++;
  }

  override view() {
    return { revision: this.revision };
  }
}
