import { newKey } from "troupe/browser";
import { useEntity } from "troupe/react";
import { Link, useLocation } from "wouter";
import { Form, Page, Waiting } from "../parts.tsx";
import { useUser } from "../session.ts";

export function Orgs() {
  const { troupe, user } = useUser();
  const [, navigate] = useLocation();
  const { view, status, error } = useEntity(troupe, "user", user.id);
  const orgs = view?.orgs ?? (status === "live" ? [] : undefined); // a new user has no view yet

  async function create(name: string) {
    const id = newKey();
    await troupe.get("org", id).create({ name });
    navigate(`/orgs/${id}`);
  }

  return (
    <Page title="Your organisations" lead="An organisation puts on gigs, and keeps the books.">
      {!orgs && <Waiting problem={error?.message} />}
      {orgs?.length === 0 && <p className="empty">You are in no organisation. Start one, or ask for an invitation.</p>}
      <ul className="cards">
        {orgs?.map(({ org, name }) => (
          <li key={org} className="card">
            <strong>
              <Link href={`/orgs/${encodeURIComponent(org)}`}>{name}</Link>
            </strong>
          </li>
        ))}
      </ul>
      <section className="card">
        <h2>Start an organisation</h2>
        <Form action={(field) => create(field("name"))} submit="Create">
          <label>
            Name
            <input name="name" required pattern=".*\S.*" maxLength={80} />
          </label>
        </Form>
      </section>
    </Page>
  );
}

/** The invitation follows the # of the link, so it appears in no server's log. */
export function Join({ id }: { id: string }) {
  const { troupe } = useUser();
  const [, navigate] = useLocation();

  async function join() {
    await troupe.get("org", id).join({ invitation: location.hash.slice(1) });
    navigate(`/orgs/${id}`, { replace: true });
  }

  return (
    <Page title="You are invited">
      <section className="card">
        <Form action={join} submit="Join">
          <p className="grow">Members put on gigs and see the books. The others will see your name.</p>
        </Form>
      </section>
    </Page>
  );
}
