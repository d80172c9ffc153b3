import { useState } from "react";
import { useEntity } from "troupe/react";
import { explain } from "../hooks.ts";
import { Form, Problem } from "../parts.tsx";
import { useUser } from "../session.ts";

/** Shows a member the order of one seat, live. The gig and the order inherit the role from the organisation. */
export function BoxOffice({ gigs }: { gigs: { id: string; title: string }[] }) {
  const { troupe } = useUser();
  const [order, setOrder] = useState<string>();
  const { view, error } = useEntity(troupe, "order", order);

  async function lookUp(field: (name: string) => string) {
    setOrder(undefined);
    setOrder(await troupe.get("gig", field("gig")).orderOf({ seat: Number(field("seat")) }));
  }

  return (
    <section className="card">
      <h2>Box office</h2>
      <Form action={lookUp} submit="Look up">
        <label>
          Gig
          <select name="gig">
            {gigs.map(({ id, title }) => (
              <option key={id} value={id}>
                {title}
              </option>
            ))}
          </select>
        </label>
        <label className="narrow">
          Seat number
          <input name="seat" type="number" required min="1" max="1000" />
        </label>
      </Form>
      {view && (
        <p role="status">
          Seat {view.seat} of {view.gig.title} is {view.status}. Order {order}
        </p>
      )}
      <Problem text={error && explain(error)} />
    </section>
  );
}
