import { useState } from "react";
import { useEntity } from "troupe/react";
import { Link, useLocation } from "wouter";
import { Form, money, occasion, Page, Waiting } from "../parts.tsx";
import { useSession } from "../session.ts";
import { LogIn } from "./LogIn.tsx";

export function Gig({ id }: { id: string }) {
  const { troupe, user } = useSession();
  const [, navigate] = useLocation();
  const [chosen, choose] = useState(0);
  const { view, status, error } = useEntity(troupe, "gig", id);

  if (!view && status !== "live") return <Waiting problem={error?.message} />;
  if (!view?.listing) {
    return (
      <Page title="There is no such gig">
        <Link href="/">See all gigs</Link>
      </Page>
    );
  }

  const { listing, seats, isOff } = view;
  const lead = occasion(listing);
  if (isOff || listing.startsAt <= Date.now()) {
    return (
      <Page title={listing.title} lead={lead}>
        <p className="empty">{isOff ? "This gig was called off. All tickets are refunded." : "Sales have closed."}</p>
      </Page>
    );
  }

  const free = seats.filter((seat) => seat === "free").length;
  const seat = seats[chosen - 1] === "free" ? chosen : 0;

  async function checkout() {
    if (!seat) throw new Error("Choose a free seat first.");
    navigate(`/tickets/${await troupe.get("gig", id).checkout({ seat })}`);
  }

  return (
    <Page title={listing.title} lead={lead}>
      <section className="card">
        <div className="stage">Stage</div>
        <div className="seats" role="radiogroup" aria-label="Seats">
          {seats.map((state, i) => (
            <label key={i} className={state}>
              <input
                type="radio"
                name="seat"
                aria-label={`Seat ${i + 1}${state === "free" ? "" : `, ${state}`}`}
                checked={seat === i + 1}
                disabled={state !== "free"}
                onChange={() => choose(i + 1)}
              />
              {i + 1}
            </label>
          ))}
        </div>
        <div className="row legend">
          <span className="free">Free</span>
          <span className="held">Held</span>
          <span className="sold">Sold</span>
          <p className="grow">{status === "live" ? `${free} of ${seats.length} seats left` : "Reconnecting…"}</p>
        </div>
      </section>
      <section className="card checkout">
        {user ? (
          <Form action={checkout} submit="Check out">
            <p className="grow" role="status">
              <strong>{seat ? `Seat ${seat}` : free > 0 ? "Choose a seat" : "Sold out"}</strong> ·{" "}
              {money(listing.cents)}
            </p>
          </Form>
        ) : (
          <LogIn />
        )}
      </section>
    </Page>
  );
}
