import { type Calls, Entity, policy } from "troupe";
import { settings } from "./settings.ts";
import { internal } from "./shared.ts";

/** `site/main` tells visitors where to log in. */
export class Site extends Entity {
  static override kind = "site";
  static override calls = { login: "read", list: internal, unlist: internal } satisfies Calls<Site>;
  static access = policy(this, { calls: { login: "@anybody" } });

  /** The pages ask for this at run time, so one build serves every installation. */
  login() {
    const { TROUPE_JWT_ISSUER: issuer, TROUPE_JWT_AUDIENCE: audience, OIDC_CLIENT_ID: clientId } = settings;
    return issuer && audience ? { issuer, audience, clientId } : null;
  }

  list(): void {
    // Accepts the pending messages of a release without indexes.
  }

  unlist(): void {
    this.list();
  }
}
