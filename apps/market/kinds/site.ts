import { type Calls, Entity, table } from "troupe";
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

  gigs = table<Listing>(); // by starting time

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
    this.publish({ listed: gig.id });
  }

  unlist(gig: Listing) {
    this.gigs.delete(keyOf(gig));
    this.publish({ unlisted: gig.id });
  }
}
