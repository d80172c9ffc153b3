/** A market in a World: a simulated node with a virtual clock. The external services are replaced by stubs. */
import { createHmac } from "node:crypto";
import { World } from "troupe/test";

const SECRET = "a secret for tests only";
const NOWHERE = "https://market.invalid";

// The kinds read their settings when they are imported.
Object.assign(process.env, { MARKET_URL: NOWHERE, PAYMENTS_URL: NOWHERE, MAIL_URL: NOWHERE, HOLD_SECONDS: "900" });
Object.assign(process.env, { PAYMENTS_KEY: SECRET, PAYMENTS_WEBHOOK_SECRET: SECRET, MAIL_KEY: SECRET });
export const app = await import("../app.ts");
const { Gig, Ledger, Order, Org, Site, User } = app;

export const MINUTE = 60_000;
export const DAY = 24 * 60 * MINUTE;

export function webhookOf(order: string, status = "paid", secret = SECRET, payment = `pay-${order}`) {
  const event = JSON.stringify({ payment, reference: order, status });
  return { event, signature: createHmac("sha256", secret).update(event).digest("hex") };
}

/** Olga's organisation has put a gig on sale, at 25 euros a seat. It starts in 30 days. */
export async function openMarket({ seats = 10, stubsRefunds = true } = {}) {
  const world = new World({ tasks: app, now: new Date("2030-01-01T12:00Z") }, Gig, Ledger, Order, Org, Site, User);
  const refunds: string[] = [];
  world.stubTask(app.createPayment, ({ order }) => Promise.resolve({ url: `${NOWHERE}/pay/${order}` }));
  if (stubsRefunds) world.stubTask(app.refundPayment, ({ payment }) => Promise.resolve(void refunds.push(payment)));

  const org = (caller = "olga") => world.get(Org, "club", { caller });
  await org().create({ name: "The Club" });
  const gig = await org().announce({ title: "Jazz", startsAt: (await world.now()) + 30 * DAY, cents: 2500, seats });

  const checkout = (caller: string, seat: number) => world.get(Gig, gig, { caller }).checkout({ seat });
  const pay = (order: string) => world.get(Order, order).webhook(webhookOf(order));
  return {
    world,
    gig,
    org,
    refunds,
    checkout,
    pay,
    user: (name: string) => world.get(User, name, { caller: name }),
    ticket: (caller: string, order: string) => world.get(Order, order, { caller }).details(),
    tickets: async (caller: string) => (await world.query(Order, "mine", { eq: caller, caller })).rows,
    programme: async () => (await world.query(Gig, "upcoming")).rows.map(({ value }) => value.title),
    seat: async (seat: number) => (await world.state(world.get(Gig, gig))).seats[seat - 1],
    totals: async () => (await world.state(world.get(Ledger, "club"))).cents,
    async buy(caller: string, seat: number) {
      const order = await checkout(caller, seat);
      await pay(order);
      return order;
    },
  };
}
