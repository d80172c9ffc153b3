import { useQuery } from "troupe/react";
import { Link } from "wouter";
import { NO_ACCESS, useRead } from "../hooks.ts";
import { Badge, Button, GigSummary, ListEnd, money, Page, Waiting } from "../parts.tsx";
import { useUser } from "../session.ts";

const reasons = {
  expired: "The payment did not arrive in time, so the seat was released.",
  cancelled: "You released this seat.",
  declined: "The payment was declined, so the seat was released.",
  unavailable: "The payment provider could not be reached, so the seat was released.",
  called_off: "The organiser called this gig off.",
};

export function Tickets() {
  const { troupe, user } = useUser();
  const tickets = useQuery(troupe, "order", "mine", { eq: user.id, reverse: true, limit: 24 });
  return (
    <Page title="Your tickets">
      <ul className="cards">
        {tickets.rows.map(({ id, value: { summary } }) => (
          <li key={id} className="card row">
            <GigSummary gig={summary.gig}>
              <Link href={`/tickets/${id}`}>
                {summary.gig.title}, seat {summary.seat}
              </Link>
            </GigSummary>
            <Badge status={summary.status} />
          </li>
        ))}
      </ul>
      <ListEnd list={tickets}>
        <p className="empty">
          You have no tickets. <Link href="/">Find a gig</Link>
        </p>
      </ListEnd>
    </Page>
  );
}

export function Ticket({ order }: { order: string }) {
  const { troupe } = useUser();
  const read = () => troupe.get("order", order).details();
  const { value: ticket, problem } = useRead(order, read, `order:${order}`);
  if (!ticket) {
    return (
      <Page title="Your ticket">
        <Waiting problem={problem === NO_ACCESS ? "You have no such ticket." : problem} />
      </Page>
    );
  }

  const { gig, seat, status, reason, payUrl } = ticket;
  const deadline = new Date(ticket.heldUntil).toLocaleTimeString(undefined, { timeStyle: "short" });
  return (
    <Page title="Your ticket">
      <section className="card ticket">
        <div className="row">
          <GigSummary gig={gig}>
            <Link href={`/gigs/${gig.id}`}>{gig.title}</Link>
          </GigSummary>
          <Badge status={status} />
        </div>
        <dl>
          <div>
            <dt>Seat</dt>
            <dd>{seat}</dd>
          </div>
          <div>
            <dt>Price</dt>
            <dd>{money(gig.cents)}</dd>
          </div>
        </dl>
        <p role="status">
          {status === "held" && `This seat is held for you until ${deadline}. If you have just paid, wait a moment.`}
          {status === "paid" && "The seat is yours. Enjoy the gig!"}
          {reason && reasons[reason]}
          {status === "refunding" && " Your refund is on its way."}
          {status === "refunded" && " Your payment was refunded."}
        </p>
        {status === "held" && (
          <div className="row">
            {payUrl ? (
              <a className="button primary" href={payUrl}>
                Pay {money(gig.cents)}
              </a>
            ) : (
              <span className="waiting">Preparing the payment…</span>
            )}
            <Button action={() => troupe.get("order", order).cancel()}>Release the seat</Button>
          </div>
        )}
      </section>
    </Page>
  );
}
