// Compares the market's records with each other and with the payment provider's. buyers.mjs collects them.

function group(items, keyOf) {
  const groups = new Map();
  for (const item of items) groups.set(keyOf(item), [...(groups.get(keyOf(item)) ?? []), item]);
  return (key) => groups.get(key) ?? [];
}

const sum = (items, centsOf) => items.reduce((total, item) => total + centsOf(item), 0);

// Every answered checkout has its ticket, and no other exists: a retry must not make a second order, and an attempt that a
// cut link has delayed must not run after its retry was refused.
function* checkTickets({ acknowledged, tickets }) {
  const name = (user, order, gig, seat) => `order ${order} of ${user} for seat ${seat} of ${gig}`;
  const promised = new Set(acknowledged.map(({ user, order, gig, seat }) => name(user, order, gig, seat)));
  for (const { user, order, gig, seat, status } of tickets) {
    if (!promised.delete(name(user, order, gig.id, seat))) yield `order ${order} was never acknowledged`;
    if (status === "held" || status === "refunding") yield `order ${order} is still ${status}`;
  }
  for (const lost of promised) yield `${lost} was acknowledged, but has no ticket`;
}

function* checkSeats({ gigs, tickets }) {
  const holdersOf = group(tickets.filter(({ status }) => status === "paid"), ({ gig, seat }) => `${gig.id}/${seat}`);
  for (const { id, seats, isOff } of gigs) {
    for (const [i, state] of seats.entries()) {
      const holders = holdersOf(`${id}/${i + 1}`).length;
      if (holders > 1) yield `seat ${i + 1} of ${id} is sold ${holders} times`;
      if (holders > 0 && isOff) yield `seat ${i + 1} of ${id} is not refunded, though the gig is off`;
      if (state !== (holders > 0 ? "sold" : "free")) yield `seat ${i + 1} of ${id} is ${state}, with ${holders} paid tickets`;
    }
  }
}

// The provider, the ticket and the ledger agree about each order.
function* checkOrders({ gigs, tickets, payments, bookings }) {
  const ticketsOf = group(tickets, ({ order }) => order);
  const paymentsOf = group(payments, ({ reference }) => reference);
  const bookingsOf = group(bookings, ({ order }) => order);
  const orders = [...tickets, ...bookings].map(({ order }) => order).concat(payments.map(({ reference }) => reference));
  for (const order of new Set(orders)) {
    const [[ticket], [payment, second]] = [ticketsOf(order), paymentsOf(order)];
    if (!ticket) {
      yield `order ${order} has a payment or a booking, but no ticket`;
      continue;
    }
    if (second) yield `order ${order} has several payments`;
    if (payment && payment.status !== "open" && payment.deliveries < 2) yield `order ${order} has not accepted both webhooks`;

    const { cents } = gigs.find(({ id }) => id === ticket.gig.id);
    const types = { paid: ["sale"], refunded: ["sale", "refund"] }[ticket.status] ?? [];
    const expected = types.map((type) => `${type} of ${cents} by ${payment?.id}`).sort().join();
    const moved = payment?.status === "paid" ? ["sale", ...Array(payment.refunds).fill("refund")] : [];
    const charged = moved.map((type) => `${type} of ${payment.cents} by ${payment.id}`).sort().join();
    const booked = bookingsOf(order).map((each) => `${each.type} of ${each.cents} by ${each.payment}`).sort().join();
    if (charged !== expected) yield `order ${order} is ${ticket.status}, but the provider has [${charged}]`;
    if (booked !== expected) yield `order ${order} is ${ticket.status}, but the ledger has [${booked}]`;
  }
}

function* checkTotals({ payments, totals }) {
  const sale = sum(payments, ({ status, cents }) => (status === "paid" ? cents : 0));
  const refund = sum(payments, ({ refunds, cents }) => refunds * cents);
  if (totals.sale !== sale || totals.refund !== refund) {
    yield `the ledger's totals are ${totals.sale} and ${totals.refund}, but the provider's are ${sale} and ${refund}`;
  }
}

// Returns a sentence for each disagreement.
export function disagreements(records) {
  return [checkTickets, checkSeats, checkOrders, checkTotals].flatMap((check) => [...check(records)]);
}
