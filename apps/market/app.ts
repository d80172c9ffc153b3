/** The market's kinds and tasks. Troupe runs what this file exports, and each kind's policy decides who may call it. */
import { Gig } from "./kinds/gig.ts";
import { Ledger } from "./kinds/ledger.ts";
import { Order } from "./kinds/order.ts";
import { Org } from "./kinds/org.ts";
import { Site } from "./kinds/site.ts";
import { User } from "./kinds/user.ts";

export { Gig, Ledger, Order, Org, Site, User };
export { mailDigest } from "./kinds/mail.ts";
export { createPayment, refundPayment } from "./kinds/payments.ts";
export { forgetOrders } from "./kinds/user.ts";

/** The pages import this type to get typed calls, views and queries. */
export type Kinds = {
  gig: typeof Gig;
  ledger: typeof Ledger;
  order: typeof Order;
  org: typeof Org;
  site: typeof Site;
  user: typeof User;
};
