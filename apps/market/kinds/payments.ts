/** Everything that knows the payment provider's API. */
import { createHmac, timingSafeEqual } from "node:crypto";
import { permissionDenied, task } from "troupe";
import { z } from "zod";
import { settings } from "./settings.ts";
import { post } from "./shared.ts";

const { MARKET_URL, PAYMENTS_URL, PAYMENTS_KEY: secret, PAYMENTS_WEBHOOK_SECRET } = settings;

/** Asks the provider for a charge, and returns the page on which the buyer confirms it. */
export const createPayment = task(
  { timeout: 20_000, attempts: 6 },
  async ({ order, cents, title }: { order: string; cents: number; title: string }, { key, signal }) => {
    const callbackUrl = `${MARKET_URL}/v1/call/order/${order}/webhook`;
    const request = { reference: order, cents, title, callbackUrl, returnUrl: `${MARKET_URL}/tickets/${order}` };
    // All attempts have the same key, so a retry cannot create a second payment.
    const reply = await post(`${PAYMENTS_URL}/payments`, request, { secret, key, signal });
    return z.object({ url: z.url({ protocol: /^https?$/ }) }).parse(reply);
  },
);

export const refundPayment = task(
  { timeout: 20_000, attempts: 10 },
  async ({ payment }: { payment: string }, { signal }) => {
    // An order starts a new task if this one fails, so the key belongs to the payment and not to the task.
    await post(`${PAYMENTS_URL}/refunds`, { payment }, { secret, key: `refund-${payment}`, signal });
  },
);

export const signed = z.object({ event: z.string().max(4096), signature: z.string().regex(/^[0-9a-f]{64}$/) });
export type Signed = z.infer<typeof signed>;

const verdict = z.object({ payment: z.string(), reference: z.string(), status: z.enum(["paid", "declined"]) });

/** Returns a webhook's event. Throws unless the provider has signed it, and for this order. */
export function verify({ event, signature }: Signed, order: string) {
  const expected = createHmac("sha256", PAYMENTS_WEBHOOK_SECRET).update(event).digest();
  if (!timingSafeEqual(expected, Buffer.from(signature, "hex"))) throw permissionDenied("The signature is wrong.");
  const parsed = verdict.parse(JSON.parse(event));
  if (parsed.reference !== order) throw permissionDenied("The event belongs to another order.");
  return parsed;
}
