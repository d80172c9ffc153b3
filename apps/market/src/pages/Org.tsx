import { useState } from "react";
import { useEntity } from "troupe/react";
import { Link, useLocation } from "wouter";
import { CITIES } from "../../kinds/cities.ts";
import { isDenied, useRead } from "../hooks.ts";
import { Button, Form, GigSummary, money, Page, Pager, Waiting, when } from "../parts.tsx";
import { useUser } from "../session.ts";
import { BoxOffice } from "./BoxOffice.tsx";
import { Sales } from "./Sales.tsx";

const NOT_A_MEMBER = "You are not a member of this organisation, or you were removed from it.";

export function Org({ id }: { id: string }) {
  const { troupe, user } = useUser();
  const [, navigate] = useLocation();
  const org = troupe.get("org", id);
  const { view, error } = useEntity(troupe, "org", id);
  if (!view) {
    return (
      <Page title="Organisation">
        <Waiting problem={isDenied(error) ? NOT_A_MEMBER : error?.message} />
      </Page>
    );
  }

  const gigs = view.gigs.filter((gig) => gig.startsAt > Date.now());
  const announce = (field: (name: string) => string) =>
    org.announce({
      title: field("title"),
      city: CITIES.find((city) => city === field("city")),
      startsAt: new Date(field("start")).getTime(),
      cents: Math.round(Number(field("price")) * 100),
      seats: Number(field("seats")),
    });

  return (
    <Page title={view.name}>
      <section className="card">
        <h2>On sale</h2>
        {gigs.length === 0 && <p className="muted">Nothing yet. Announce a gig below.</p>}
        <ul className="lines">
          {gigs.map((gig) => (
            <li key={gig.id} className="row">
              <GigSummary gig={{ ...gig, by: view.name }}>
                <Link href={`/gigs/${gig.id}`}>{gig.title}</Link>
              </GigSummary>
              <Button
                label={`Call off ${gig.title}`}
                ask={`Call off ${gig.title}, and refund all tickets?`}
                action={() => org.callOff({ gig: gig.id })}
              >
                Call off
              </Button>
            </li>
          ))}
        </ul>
      </section>

      <section className="card">
        <h2>Announce a gig</h2>
        <Form action={announce} submit="Put on sale">
          <label className="wide">
            Title
            <input name="title" required pattern=".*\S.*" maxLength={80} />
          </label>
          <label>
            City
            <select name="city">
              {CITIES.map((city) => (
                <option key={city}>{city}</option>
              ))}
            </select>
          </label>
          <label>
            Start
            <input name="start" type="datetime-local" required max="2199-12-30T00:00" />
          </label>
          <label className="narrow">
            Price in €
            <input name="price" type="number" required min="1" max="10000" step="0.01" defaultValue="20" />
          </label>
          <label className="narrow">
            Seats
            <input name="seats" type="number" required min="1" max="1000" defaultValue="60" />
          </label>
        </Form>
      </section>

      {view.gigs.length > 0 && <BoxOffice gigs={view.gigs} />}
      <Sales org={id} />
      <Books id={id} />

      <section className="card">
        <h2>Members</h2>
        <ul className="lines">
          {view.members.map((member) => (
            <li key={member.user} className="row">
              <span className="grow">{member.name}</span>
              {member.user === user.id ? (
                <Button
                  ask={`Leave ${view.name}?`}
                  action={() => org.remove({ user: user.id }).then(() => navigate("/orgs"))}
                >
                  Leave
                </Button>
              ) : (
                <Button
                  label={`Remove ${member.name}`}
                  ask={`Remove ${member.name}?`}
                  action={() => org.remove({ user: member.user })}
                >
                  Remove
                </Button>
              )}
            </li>
          ))}
        </ul>
        <Invitation id={id} />
      </section>
    </Page>
  );
}

function Invitation({ id }: { id: string }) {
  const org = useUser().troupe.get("org", id);
  const { value, problem } = useRead(id, () => org.invite(), `org:${id}`);
  if (!value) return <Waiting problem={problem} />;
  return (
    <label>
      Invitation link, valid for one person
      <input
        readOnly
        value={`${location.origin}/orgs/${id}/join#${value}`}
        onFocus={(event) => event.target.select()}
      />
    </label>
  );
}

function Books({ id }: { id: string }) {
  const ledger = useUser().troupe.get("ledger", id);
  const [before, setBefore] = useState<number>();
  const { value, problem } = useRead(before, () => ledger.page({ before }), `ledger:${id}`);
  if (!value) return <Waiting problem={problem} />;

  const { cents, bookings } = value;
  const totals = { Sales: cents.sale, Refunds: cents.refund, Balance: cents.sale - cents.refund };
  const oldest = bookings[0]?.seq ?? 1;
  return (
    <section className="card">
      <h2>Ledger</h2>
      <dl>
        {Object.entries(totals).map(([name, total]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{money(total)}</dd>
          </div>
        ))}
      </dl>
      <ul className="lines">
        {bookings.toReversed().map(({ seq, value: booking }) => (
          <li key={seq} className="row">
            <div className="grow">
              {booking.title}, seat {booking.seat}
              <p className="muted">
                {booking.type === "sale" ? "Sale" : "Refund"} · {when(booking.at)}
              </p>
            </div>
            <b>{money(booking.type === "sale" ? booking.cents : -booking.cents)}</b>
          </li>
        ))}
      </ul>
      <Pager cursor={before} next={oldest > 1 ? oldest : undefined} go={setBefore} />
    </section>
  );
}
