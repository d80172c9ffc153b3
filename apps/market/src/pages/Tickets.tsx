import { useState } from "react";
import { Link } from "wouter";
import type { Ticket as TicketData } from "../../kinds/order.ts";
import { useRead } from "../hooks.ts";
import { Button, GigSummary, money, Page, Pager, Waiting } from "../parts.tsx";
import { useUser } from "../session.ts";

const statuses = { held: "Held", paid: "Paid", released: "Released", refunding: "Refunding", refunded: "Refunded" };

const reasons = {
  expired: "The payment did not arrive in time, so the seat was released.",
  cancelled: "You released this seat.",
  declined: "The payment was declined, so the seat was released.",
  unavailable: "The payment provider could not be reached, so the seat was released.",
  called_off: "The organiser called this gig off.",
};

const Badge = ({ status }: TicketData) => <span className={`badge ${status}`}>{statuses[status]}</span>;

export function Tickets() {
  const { troupe, user } = useUser();
  const [before, setBefore] = useState<string>();
  const read = () => troupe.get("user", user.id).history({ before });
  const { value: tickets, problem } = useRead(before, read, `user:${user.id}`);
  return (
    <Page title="Your tickets">
      {!tickets && <Waiting problem={problem} />}
      {tickets?.length === 0 && (
        <p className="empty">
          You have no {before && "older "}tickets. <Link href="/">Find a gig</Link>
        </p>
      )}
      <ul className="cards">
        {tickets?.toReversed().map(({ value: ticket }) => (
          <li key={ticket.order} className="card row">
            <GigSummary gig={ticket.gig}>
              <Link href={`/tickets/${ticket.order}`}>
                {ticket.gig.title}, seat {ticket.seat}
              </Link>
            </GigSummary>
            <Badge {...ticket} />
          </li>
        ))}
      </ul>
      <Pager cursor={before} next={tickets?.length === 24 ? tickets[0]!.key : undefined} go={setBefore} />
    </Page>
  );
}

export function Ticket({ order }: { order: string }) {
  const { troupe, user } = useUser();
  const read = () => troupe.get("user", user.id).ticket({ order });
  const { value: ticket, problem } = useRead(order, read, `user:${user.id}`);
  if (!ticket) {
    return (
      <Page title="Your ticket">
        <Waiting problem={problem} />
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
          <Badge {...ticket} />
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
