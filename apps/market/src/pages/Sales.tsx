import { useQuery } from "troupe/react";
import { Badge, ListEnd, money } from "../parts.tsx";
import { useUser } from "../session.ts";

/** Shows a member the orders that were paid for, live, with the newest first. */
export function Sales({ org }: { org: string }) {
  const { troupe } = useUser();
  const sales = useQuery(troupe, "order", "sales", { eq: org, reverse: true, limit: 10 });
  return (
    <section className="card" aria-label="Sales">
      <h2>Sales</h2>
      <ul className="lines">
        {sales.rows.map(({ id, value: { summary } }) => (
          <li key={id} className="row">
            <span className="grow">
              {summary.gig.title}, seat {summary.seat}
            </span>
            <Badge status={summary.status} />
            <b>{money(summary.gig.cents)}</b>
          </li>
        ))}
      </ul>
      <ListEnd list={sales}>
        <p className="muted">No ticket has been sold yet.</p>
      </ListEnd>
    </section>
  );
}
