/**
 * A payment provider. The shop creates a payment, the buyer confirms it on a page here, and a signed webhook follows.
 * As with a real provider, a request with a new idempotency key charges or refunds again.
 */
import { createHmac, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { z } from "zod";
import { escape, HttpError, idempotent, json, page, redirect, requireKey, type Routes } from "./http.ts";

type Options = { url: string; market: string; key: string; webhookSecret: string; delayMs: number };

export function payments({ url, market, key, webhookSecret, delayMs }: Options): Routes {
  const atMarket = z.string().startsWith(`${market}/`);
  const creation = z.object({
    reference: z.string(),
    cents: z.int().positive(),
    title: z.string(),
    callbackUrl: atMarket,
    returnUrl: atMarket,
  });
  type Payment = z.infer<typeof creation> & {
    id: string;
    url: string;
    status: "open" | "paid" | "declined";
    refunds: number;
    deliveries: number;
  };
  const all = new Map<unknown, Payment>();
  const once = idempotent<Payment>();

  function find(id: unknown) {
    const payment = all.get(id);
    if (!payment) throw new HttpError(404, "There is no such payment.");
    return payment;
  }

  /** Retries until the shop has accepted the webhook twice, because real providers repeat themselves too. */
  async function notify(payment: Payment) {
    const event = JSON.stringify({ payment: payment.id, reference: payment.reference, status: payment.status });
    const signature = createHmac("sha256", webhookSecret).update(event).digest("hex");
    const headers = { "Content-Type": "application/json" };
    const request = { method: "POST", headers, body: JSON.stringify({ event, signature }) };
    while (payment.deliveries < 2) {
      try {
        const response = await fetch(payment.callbackUrl, { ...request, signal: AbortSignal.timeout(10_000) });
        await response.arrayBuffer();
        if (response.ok) payment.deliveries++;
      } catch {
        // The shop is unreachable.
      }
      await sleep(1000, undefined, { ref: false });
    }
  }

  return {
    "POST /payments": async (request) => {
      requireKey(request, key);
      const payment = once(request, () => {
        const id = `pay_${randomUUID()}`;
        const details = creation.parse(request.fields);
        all.set(id, { ...details, id, url: `${url}/pay?id=${id}`, status: "open", refunds: 0, deliveries: 0 });
        return find(id);
      });
      await sleep(delayMs);
      return json(payment);
    },

    "GET /payments": (request) => {
      requireKey(request, key);
      const { reference } = request.fields;
      return json([...all.values()].filter((payment) => !reference || payment.reference === reference));
    },

    "POST /refunds": async (request) => {
      requireKey(request, key);
      const payment = find(request.fields.payment);
      if (payment.status !== "paid") throw new HttpError(409, "This payment was not charged.");
      if (Number(request.fields.cents) > payment.cents) throw new HttpError(409, "The refund exceeds the charge.");
      once(request, () => Object.assign(payment, { refunds: payment.refunds + 1 }));
      await sleep(delayMs);
      return json(payment);
    },

    "GET /pay": ({ fields }) => {
      const { title, cents } = find(fields.id);
      const buttons = `<button name="card" value="good">Pay</button><button name="card" value="bad">Decline</button>`;
      return page(
        "Payment",
        `<p>${escape(title)}: €${(cents / 100).toFixed(2)}</p><form method="post">${buttons}</form>`,
      );
    },

    "POST /pay": ({ fields }) => {
      const payment = find(fields.id);
      if (payment.status === "open") {
        payment.status = fields.card === "good" ? "paid" : "declined";
        void notify(payment);
      }
      return redirect(payment.returnUrl);
    },
  };
}
