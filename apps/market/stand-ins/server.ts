/** Stand-ins for the market's three external services. They are not part of the application, and keep no data. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { z } from "zod";
import { HttpError, json, type Reply, type Routes } from "./http.ts";
import { AUDIENCE, CLIENT_ID, identity } from "./identity.ts";
import { mail } from "./mail.ts";
import { payments } from "./payments.ts";

export type Options = { market: string; host?: string; port?: number; url?: string; delayMs?: number };

async function answer(routes: Routes, request: IncomingMessage): Promise<Reply> {
  try {
    const { pathname, searchParams } = new URL(request.url ?? "/", "http://localhost");
    const route = routes[`${request.method} ${pathname}`];
    if (!route) throw new HttpError(404, "There is no such page.");
    const body = await text(request);
    const isJson = request.headers["content-type"]?.startsWith("application/json");
    const posted = isJson ? (JSON.parse(body) as object) : Object.fromEntries(new URLSearchParams(body));
    return await route({ fields: { ...Object.fromEntries(searchParams), ...posted }, headers: request.headers });
  } catch (error) {
    const message = error instanceof z.ZodError ? z.prettifyError(error) : (error as Error).message;
    return json({ error: message }, error instanceof HttpError ? error.status : 400);
  }
}

/** Starts the stand-ins with new secrets. Returns the environment variables with which the market uses them. */
export async function startStandIns({ market, host = "127.0.0.1", port = 0, delayMs = 0, ...options }: Options) {
  const server = createServer().listen(port, host);
  await once(server, "listening");
  const url = options.url ?? `http://${host}:${(server.address() as AddressInfo).port}`;
  const secret = () => randomBytes(24).toString("hex");
  const services = {
    MARKET_URL: market,
    PAYMENTS_URL: url,
    PAYMENTS_KEY: secret(),
    PAYMENTS_WEBHOOK_SECRET: secret(),
    MAIL_URL: url,
    MAIL_KEY: secret(),
  };
  const login = {
    OIDC_CLIENT_ID: CLIENT_ID,
    TROUPE_JWT_ISSUER: url,
    TROUPE_JWT_KEYS: "discover",
    TROUPE_JWT_AUDIENCE: AUDIENCE,
    TROUPE_JWT_CLAIMS: "name,email,email_verified",
  };
  const routes = {
    ...identity({ url, market }),
    ...payments({ url, market, key: services.PAYMENTS_KEY, webhookSecret: services.PAYMENTS_WEBHOOK_SECRET, delayMs }),
    ...mail({ key: services.MAIL_KEY }),
  };
  server.on("request", (request, response) => {
    void answer(routes, request).then(({ status, headers, body }) => {
      response.writeHead(status, { ...headers, "Access-Control-Allow-Origin": market }).end(body);
    });
  });
  return { url, services, login, server };
}
