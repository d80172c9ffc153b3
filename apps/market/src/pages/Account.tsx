import { useEntity } from "troupe/react";
import { Button, Page, Waiting } from "../parts.tsx";
import { useUser } from "../session.ts";

export function Account() {
  const { troupe, user, logOut } = useUser();
  const { view, status, error } = useEntity(troupe, "user", user.id);
  const account = troupe.get("user", user.id);
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  return (
    <Page title="Your account">
      <section className="card row">
        <p className="grow">
          You are logged in as <strong>{user.name}</strong>.
        </p>
        <Button action={logOut}>Log out</Button>
      </section>

      <section className="card">
        <h2>Weekly digest</h2>
        {!view && status !== "live" ? (
          <Waiting problem={error?.message} />
        ) : (
          <div className="row">
            <p className="grow" role="status">
              {view?.digestTo ? `It goes to ${view.digestTo} every Monday.` : "Get the next gigs by mail every Monday."}
            </p>
            <Button action={() => (view?.digestTo ? account.stopDigest() : account.startDigest({ zone }))}>
              {view?.digestTo ? "Unsubscribe" : "Subscribe"}
            </Button>
          </div>
        )}
      </section>

      <section className="card">
        <h2>Delete your account</h2>
        <div className="row">
          <p className="grow">You lose your tickets and leave your organisations. This cannot be undone.</p>
          <Button className="danger" ask="Delete your account?" action={() => account.close().then(logOut)}>
            Delete account
          </Button>
        </div>
      </section>
    </Page>
  );
}
