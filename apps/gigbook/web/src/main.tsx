import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Account, LogIn } from "./account.js";
import { connected, GRACE_MS, me, query, urlOf } from "./app.js";
import { FindPage } from "./find.js";
import { hasLogin } from "./session.js";
import { AnotherToken, AskToken } from "./token.js";
import { known } from "./troupe.js";
import { NobodyPage, UserPage } from "./user.js";
import { VenuePage } from "./venue.js";
import "../../../../node/dashboard/style/troupe.css";
import "./style.css";

// Its place in the bar is kept, so that nothing moves.
function Connection() {
  const is = connected.use();
  const [isLost, lose] = useState(false);
  useEffect(() => {
    if (is) return lose(false);
    const timer = setTimeout(() => lose(true), GRACE_MS);
    return () => clearTimeout(timer);
  }, [is]);
  return <span class="connection" role="status">{isLost && <span class="tag warn">Offline, trying again</span>}</span>;
}

function App() {
  const params = query.use();
  const name = me.use();
  const venue = params.get("venue");
  const user = params.get("user");
  const here = (is: boolean) => (is ? "page" : undefined);
  const isMine = user !== null && (user === name || user === "");
  return (
    <>
      <a class="skip" href="#main">Skip to the page</a>
      <header class="bar"><div>
        <a class="brand" href="?">gigbook</a>
        <nav aria-label="Pages">
          <a href="?" aria-current={here(venue === null && user === null)}>Find a venue</a>
          <a href={urlOf({ user: name })} aria-current={here(isMine)}>Your gigs</a>
        </nav>
        <Connection />
        {!hasLogin && <AnotherToken />}
        <Account />
      </div></header>
      <main class="page" id="main" tabIndex={-1}>
        {venue !== null ? <VenuePage key={venue} id={venue} /> : user === null ? <FindPage />
          : user || name ? <UserPage key={`${user}/${name}`} id={user || name} /> : <NobodyPage />}
      </main>
      {hasLogin ? <LogIn /> : <AskToken />}
    </>
  );
}

// A page that is drawn before it knows who looks would change at once; a slow login server does not keep it waiting.
await Promise.race([known, new Promise((resolve) => setTimeout(resolve, GRACE_MS))]);
render(<App />, document.body);
