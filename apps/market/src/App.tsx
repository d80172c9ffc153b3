import type { ReactNode } from "react";
import { Link, Route, Switch, useLocation } from "wouter";
import { Account } from "./pages/Account.tsx";
import { Gig } from "./pages/Gig.tsx";
import { LogIn } from "./pages/LogIn.tsx";
import { Org } from "./pages/Org.tsx";
import { Join, Orgs } from "./pages/Orgs.tsx";
import { Programme } from "./pages/Programme.tsx";
import { Ticket, Tickets } from "./pages/Tickets.tsx";
import { Page } from "./parts.tsx";
import { useSession } from "./session.ts";

function Tab({ href, children }: { href: string; children: ReactNode }) {
  const [path] = useLocation();
  return (
    <Link href={href} aria-current={path === href ? "page" : undefined}>
      {children}
    </Link>
  );
}

function Private({ children }: { children: ReactNode }) {
  if (useSession().user) return children;
  return (
    <Page title="Log in" lead="Buy tickets, or put on gigs of your own.">
      <section className="card">
        <LogIn />
      </section>
    </Page>
  );
}

export function App() {
  const { user } = useSession();
  const [path] = useLocation();
  return (
    <>
      <header>
        <Link href="/" className="brand">
          <img src="/icon.svg" alt="" width="28" height="28" /> Market
        </Link>
        <nav>
          <Tab href="/">Gigs</Tab>
          <Tab href="/tickets">Tickets</Tab>
          <Tab href="/orgs">Organise</Tab>
          <Tab href="/account">{user ? "Account" : "Log in"}</Tab>
        </nav>
      </header>
      <main key={path}>
        <Switch>
          <Route path="/" component={Programme} />
          <Route path="/gigs/:id">{({ id }) => <Gig id={id} />}</Route>
          <Route path={/^\/(tickets|orgs|account)(\/.*)?$/}>
            <Private>
              <Switch>
                <Route path="/tickets" component={Tickets} />
                <Route path="/tickets/:order">{({ order }) => <Ticket order={order} />}</Route>
                <Route path="/orgs" component={Orgs} />
                <Route path="/orgs/:id">{({ id }) => <Org id={id} />}</Route>
                <Route path="/orgs/:id/join">{({ id }) => <Join id={id} />}</Route>
                <Route path="/account" component={Account} />
                <Route component={NotFound} />
              </Switch>
            </Private>
          </Route>
          <Route component={NotFound} />
        </Switch>
      </main>
    </>
  );
}

function NotFound() {
  return (
    <Page title="There is no such page">
      <Link href="/">See all gigs</Link>
    </Page>
  );
}
