import { useQuery } from "troupe/react";
import { Link, useSearchParams } from "wouter";
import { CITIES } from "../../kinds/cities.ts";
import { GigSummary, ListEnd, money, Page } from "../parts.tsx";
import { useSession } from "../session.ts";

export function Programme() {
  const { troupe } = useSession();
  const city = useSearchParams()[0].get("city") || undefined;
  const gigs = useQuery(troupe, "gig", city ? "byCity" : "upcoming", { ...(city && { eq: city }), limit: 24 });
  return (
    <Page title="Gigs coming up" lead="Pick a gig, choose your seat, and you are in.">
      <nav aria-label="Cities">
        {[undefined, ...CITIES].map((name) => (
          <Link key={name ?? ""} href={name ? `/?city=${name}` : "/"} aria-current={name === city || undefined}>
            {name ?? "Everywhere"}
          </Link>
        ))}
      </nav>
      <ul className="cards">
        {gigs.rows.map(({ id, value: gig }) => (
          <li key={id} className="card row">
            <GigSummary gig={gig}>
              <Link href={`/gigs/${id}`}>{gig.title}</Link>
            </GigSummary>
            <b>{money(gig.cents)}</b>
          </li>
        ))}
      </ul>
      <ListEnd list={gigs}>
        <p className="empty">
          No gigs are on sale{city && " in this city"}. <Link href="/orgs">Put one on</Link>
        </p>
      </ListEnd>
    </Page>
  );
}
