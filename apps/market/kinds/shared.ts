import { createHash, randomBytes } from "node:crypto";
import { z } from "zod";

/** Declares a method that only other entities can call. */
export const internal = { keep: "durable", internal: true } as const;

/** One read of a table returns at most 1,000 entries, so it covers all orders of a gig. */
export const SEATS_MAX = 1000;

export const line = z
  .string()
  .trim()
  .regex(/^\P{Cc}{1,80}$/u, "expected one line of 1 to 80 characters");

export const id = z.string().min(1).max(255);

/** Returns an id that cannot be guessed, and that sorts by time. */
export function newId(now: number): string {
  return Math.floor(now).toString(36).padStart(9, "0") + randomBytes(12).toString("hex");
}

/**
 * Returns an id that sorts by the second, and that only someone who knows all parts can guess. A transaction that runs
 * again gets the same id, unless a new second has begun, so the entity that was loaded for it is the right one.
 */
export function stableId(now: number, ...parts: unknown[]): string {
  const hash = createHash("sha256").update(JSON.stringify(parts)).digest("hex");
  return (Math.floor(now / 1000) * 1000).toString(36).padStart(9, "0") + hash.slice(0, 24);
}

/** Posts to an external service. Throws unless it succeeds, so that the calling task is retried. */
export async function post(url: string, body: object, options: { secret: string; key: string; signal: AbortSignal }) {
  const { secret, key, signal } = options;
  const headers = { "Content-Type": "application/json", Authorization: `Bearer ${secret}`, "Idempotency-Key": key };
  const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(body), signal });
  if (!response.ok) throw new Error(`${url} answered ${response.status}: ${await response.text()}`);
  return (await response.json()) as unknown;
}
