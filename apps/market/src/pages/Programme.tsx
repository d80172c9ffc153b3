import { useState } from "react";
import { Link } from "wouter";
import { useRead } from "../hooks.ts";
import { GigSummary, money, Page, Pager, Waiting } from "../parts.tsx";
import { useSession } from "../session.ts";

export function Programme() {
  const site = useSession().troupe.get("site", "main");
  const [after, setAfter] = useState<string>();
  const { value: gigs, problem } = useRead(after, () => site.programme({ after }), "site:main");
  return (
    <Page title="Gigs coming up" lead="Pick a gig, choose your seat, and you are in.">
      {!gigs && <Waiting problem={problem} />}
      {gigs?.length === 0 && (
        <p className="empty">
          No {after && "more "}gigs are on sale. <Link href="/orgs">Put one on</Link>
        </p>
      )}
      <ul className="cards">
        {gigs?.map(({ value: gig }) => (
          <li key={gig.id} className="card row">
            <GigSummary gig={gig}>
              <Link href={`/gigs/${gig.id}`}>{gig.title}</Link>
            </GigSummary>
            <b>{money(gig.cents)}</b>
          </li>
        ))}
      </ul>
      <Pager cursor={after} next={gigs?.[23]?.key} go={setAfter} />
    </Page>
  );
}
