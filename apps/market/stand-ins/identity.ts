/** An OpenID Connect provider without passwords: the authorization code flow with PKCE, and refresh tokens. */
import { createHash, generateKeyPairSync, randomUUID, sign } from "node:crypto";
import { z } from "zod";
import { HttpError, json, page, redirect, type Routes } from "./http.ts";

export const CLIENT_ID = "market";
export const AUDIENCE = "market-api";
const TOKEN_SECONDS = 600;

const sha256 = (text: string) => createHash("sha256").update(text).digest("base64url");
const encode = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");

export function identity({ url: issuer, market }: { url: string; market: string }): Routes {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const kid = randomUUID();
  const authorization = z.object({
    client_id: z.literal(CLIENT_ID),
    redirect_uri: z.literal(`${market}/login`),
    response_type: z.literal("code"),
    code_challenge_method: z.literal("S256"),
    code_challenge: z.string(),
    state: z.string(),
    nonce: z.string().optional(),
  });
  const login = authorization.extend({ name: z.string().trim().min(1).max(80) });
  const codes = new Map<unknown, z.infer<typeof login>>();
  const refreshTokens = new Map<unknown, z.infer<typeof login>>();

  function jwt(claims: object) {
    const iat = Math.floor(Date.now() / 1000);
    const text = `${encode({ alg: "ES256", kid })}.${encode({ iss: issuer, iat, exp: iat + TOKEN_SECONDS, ...claims })}`;
    const signature = sign("sha256", Buffer.from(text), { key: privateKey, dsaEncoding: "ieee-p1363" });
    return `${text}.${signature.toString("base64url")}`;
  }

  function redeem(fields: Record<string, unknown>) {
    if (fields.grant_type === "refresh_token") return refreshTokens.get(fields.refresh_token);
    const grant = codes.get(fields.code);
    codes.delete(fields.code);
    return grant?.code_challenge === sha256(String(fields.code_verifier)) ? grant : undefined;
  }

  return {
    "GET /.well-known/openid-configuration": () =>
      json({
        issuer,
        authorization_endpoint: `${issuer}/authorize`,
        token_endpoint: `${issuer}/token`,
        jwks_uri: `${issuer}/jwks`,
        response_types_supported: ["code"],
        subject_types_supported: ["public"],
        id_token_signing_alg_values_supported: ["ES256"],
        code_challenge_methods_supported: ["S256"],
      }),

    "GET /jwks": () => json({ keys: [{ ...publicKey.export({ format: "jwk" }), kid, use: "sig", alg: "ES256" }] }),

    "GET /authorize": ({ fields }) => {
      authorization.parse(fields);
      const field = `<label>Your name <input name="name" required autofocus></label>`;
      return page("Log in", `<form method="post">${field}<button>Continue</button></form>`);
    },

    "POST /authorize": ({ fields }) => {
      const grant = login.parse(fields);
      const code = randomUUID();
      codes.set(code, grant);
      return redirect(`${grant.redirect_uri}?${new URLSearchParams({ code, state: grant.state })}`);
    },

    "POST /token": ({ fields }) => {
      const grant = redeem(fields);
      if (!grant) throw new HttpError(400, "invalid_grant");
      const sub = encodeURIComponent(grant.name.toLowerCase().replace(/[\s*]+/g, "-"));
      const user = { sub, name: grant.name, email: `${sub}@example.org`, email_verified: true };
      const refresh_token = randomUUID();
      refreshTokens.set(refresh_token, grant);
      return json({
        token_type: "Bearer",
        expires_in: TOKEN_SECONDS,
        access_token: jwt({ ...user, aud: AUDIENCE }),
        id_token: jwt({ ...user, aud: CLIENT_ID, nonce: grant.nonce }),
        refresh_token,
      });
    },
  };
}
