/** Routes, replies and plain pages for the stand-ins. */
import type { IncomingHttpHeaders } from "node:http";

/** `fields` has the query, and the members of a form or JSON body. */
export type Request = { fields: Record<string, unknown>; headers: IncomingHttpHeaders };
export type Reply = { status: number; headers: Record<string, string>; body: string };

/** Handlers by method and path, such as `GET /jwks`. */
export type Routes = Record<string, (request: Request) => Reply | Promise<Reply>>;

export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export function json(value: unknown, status = 200): Reply {
  return { status, headers: { "Content-Type": "application/json" }, body: JSON.stringify(value) };
}

export function redirect(url: URL | string): Reply {
  return { status: 303, headers: { Location: String(url) }, body: "" };
}

export function requireKey({ headers }: Request, key: string) {
  if (headers.authorization !== `Bearer ${key}`) throw new HttpError(401, "The API key is wrong.");
}

/** Returns a function that runs an action once for each `Idempotency-Key`, and then repeats its result. */
export function idempotent<T>() {
  const results = new Map<string, T>();
  return ({ headers }: Request, action: () => T): T => {
    const key = String(headers["idempotency-key"] ?? crypto.randomUUID());
    if (!results.has(key)) results.set(key, action());
    return results.get(key)!;
  };
}

export const escape = (text: string) => text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);

export function page(title: string, html: string): Reply {
  const body = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<link rel="icon" href="data:,">
<title>${title}</title>
<style>
  :root { color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif; }
  body { background: Canvas; }
  main { max-width: 30rem; margin: 4rem auto; padding: 0 1rem; overflow-wrap: anywhere; }
  input, button { margin: 0.25rem 0.25rem 0.25rem 0; padding: 0.5rem 1rem; font: inherit; }
  pre { white-space: pre-wrap; }
</style>
<main><p>A stand-in for trying the market. Nothing here is real.</p><h1>${title}</h1>${html}</main>`;
  return { status: 200, headers: { "Content-Type": "text/html; charset=utf-8" }, body };
}
