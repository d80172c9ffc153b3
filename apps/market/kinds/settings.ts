/** The settings, from the environment. No address or secret has a default: without one, the market does not start. */
import { z } from "zod";

const url = z
  .url({ protocol: /^https?$/, error: "expected a URL that starts with http:// or https://" })
  .transform((text) => text.replace(/\/+$/, ""));
const secret = z.string("expected a secret").trim().min(16, "expected at least 16 characters");

const schema = z.object({
  MARKET_URL: url,
  PAYMENTS_URL: url,
  PAYMENTS_KEY: secret,
  PAYMENTS_WEBHOOK_SECRET: secret,
  MAIL_URL: url,
  MAIL_KEY: secret,
  HOLD_SECONDS: z.coerce.number().positive().default(900),
  OIDC_CLIENT_ID: z.string().trim().default("market"),
  TROUPE_JWT_ISSUER: z.string().trim().optional(),
  TROUPE_JWT_AUDIENCE: z.string().trim().optional(),
});

const { data, error } = schema.safeParse(process.env);
if (error) throw new Error(`Set these environment variables, as README.md describes:\n${z.prettifyError(error)}`);

export const settings = data;
