/** The login. Logging in or out loads the page again, so a client never changes its user. */
import { UserManager } from "oidc-client-ts";
import { createContext, use } from "react";
import { Client, Refused } from "troupe/browser";
import type { Kinds } from "../app.ts"; // types only: no server code reaches the browser

export interface Session {
  troupe: Client<Kinds>;
  user?: { id: string; name: string };
  /** Logs in and returns to the current page. Only development needs the name. */
  logIn: (name: string) => Promise<void> | void;
  logOut: () => Promise<void> | void;
}

/** `troupe dev` accepts any name as a login. */
function developmentSession(): Session {
  const name = sessionStorage.getItem("name");
  const id = name?.toLowerCase().replace(/[^\p{L}\p{N}]+/gu, "-");
  const claims = JSON.stringify({ name, email: `${id}@example.org`, email_verified: true });
  const token = id && `dev:${encodeURIComponent(id)}?${new URLSearchParams({ claims })}`;
  return {
    troupe: new Client<Kinds>(undefined, { token }),
    user: id && name ? { id, name } : undefined,
    logIn(name) {
      sessionStorage.setItem("name", name.trim());
      location.reload();
    },
    logOut() {
      sessionStorage.removeItem("name");
      location.assign("/");
    },
  };
}

/** OpenID Connect's authorization code flow with PKCE, at the provider that the nodes trust. */
async function productionSession(): Promise<Session> {
  const visitor = new Client<Kinds>();
  const provider = await visitor.get("site", "main").login();
  if (!provider) throw new Error("This market has no login. Set TROUPE_JWT_ISSUER and TROUPE_JWT_AUDIENCE.");
  const manager = new UserManager({
    authority: provider.issuer,
    client_id: provider.clientId,
    redirect_uri: `${location.origin}/login`,
    post_logout_redirect_uri: location.origin,
    scope: "openid profile email offline_access",
    extraQueryParams: { audience: provider.audience },
    automaticSilentRenew: false, // Troupe's client asks for a token when it needs one
  });

  if (location.pathname === "/login") {
    const { state } = await manager.signinRedirectCallback();
    history.replaceState(null, "", String(state));
  }

  async function token() {
    let login = await manager.getUser();
    if (login && (login.expires_in ?? 0) < 90) login = await manager.signinSilent().catch(() => login);
    if (login && !login.expired) return login.access_token;
    await manager.removeUser();
    location.reload();
    throw new Refused("UNAUTHENTICATED", "Your login has expired.");
  }

  const profile = (await manager.getUser())?.profile;
  return {
    troupe: profile ? new Client<Kinds>(undefined, { token }) : visitor,
    user: profile && { id: profile.sub, name: profile.name ?? profile.sub },
    logIn: () => manager.signinRedirect({ state: location.href }),
    async logOut() {
      if (await manager.metadataService.getEndSessionEndpoint().catch(() => null)) return manager.signoutRedirect();
      await manager.removeUser();
      location.assign("/");
    },
  };
}

export const startSession = async () => (import.meta.env.DEV ? developmentSession() : productionSession());

export const SessionContext = createContext<Session | null>(null);
export const useSession = () => use(SessionContext)!;

/** The session, for pages inside `<Private>`. */
export const useUser = () => useSession() as Required<Session>;
