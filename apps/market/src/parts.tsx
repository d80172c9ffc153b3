/** The pieces that several pages share. */
import type { ReactNode } from "react";
import type { LiveQuery } from "troupe/react";
import type { Listing } from "../kinds/gig.ts";
import type { Ticket } from "../kinds/order.ts";
import { explain, useAction } from "./hooks.ts";

export const money = (cents: number) => (cents / 100).toLocaleString(undefined, { style: "currency", currency: "EUR" });
export const when = (at: number) => new Date(at).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" });

type Occasion = Pick<Listing, "by" | "city" | "startsAt">;
export const occasion = ({ by, city, startsAt }: Occasion) =>
  [by, city, when(startsAt).replaceAll(" ", "\u00a0")].filter(Boolean).join(" · ");

const statuses = { held: "Held", paid: "Paid", released: "Released", refunding: "Refunding", refunded: "Refunded" };

export function Badge({ status }: Pick<Ticket, "status">) {
  return <span className={`badge ${status}`}>{statuses[status]}</span>;
}

export function Page({ title, lead, children }: { title: string; lead?: string; children: ReactNode }) {
  return (
    <>
      <title>{`${title} · Market`}</title>
      <hgroup>
        <h1>{title}</h1>
        {lead && <p>{lead}</p>}
      </hgroup>
      {children}
    </>
  );
}

export function Problem({ text }: { text?: string }) {
  return text && <p role="alert">{text}</p>;
}

/** Stands in for data that has not arrived. */
export function Waiting({ problem }: { problem?: string }) {
  return problem ? (
    <Problem text={problem} />
  ) : (
    <p role="status" className="waiting">
      Loading…
    </p>
  );
}

export function GigSummary({ gig, children }: { gig: Occasion; children: ReactNode }) {
  const date = new Date(gig.startsAt);
  return (
    <>
      <div className="date" aria-hidden>
        {date.toLocaleString(undefined, { month: "short" })}
        <b>{date.getDate()}</b>
      </div>
      <div className="grow">
        <strong>{children}</strong>
        <p className="muted">{occasion(gig)}</p>
      </div>
    </>
  );
}

type ButtonProps = { action: () => unknown; ask?: string; className?: string; label?: string; children: ReactNode };

/** A button that makes a call. With `ask`, the user must confirm it first. */
export function Button({ action, ask, className, label, children }: ButtonProps) {
  const { run, isPending, problem } = useAction();
  const click = () => (!ask || confirm(ask)) && run(action);
  return (
    <>
      <button type="button" className={className} aria-label={label} disabled={isPending} onClick={click}>
        {children}
      </button>
      <Problem text={problem} />
    </>
  );
}

type FormProps = { action: (field: (name: string) => string) => unknown; submit: string; children: ReactNode };

/** A form that keeps its input if the call fails. */
export function Form({ action, submit, children }: FormProps) {
  const { run, isPending, problem } = useAction();
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        const form = event.currentTarget;
        const data = new FormData(form);
        run(async () => {
          await action((name) => String(data.get(name)));
          form.reset();
        });
      }}
    >
      {children}
      <button className="primary" disabled={isPending}>
        {submit}
      </button>
      <Problem text={problem} />
    </form>
  );
}

/** Follows the rows of a live list. It shows its children if the list is empty. */
export function ListEnd({ list, children }: { list: LiveQuery; children: ReactNode }) {
  const { rows, status, error, hasMore, isLoadingMore, loadMore, next } = list;
  if (status !== "live") return <Waiting problem={error && explain(error)} />;
  if (rows.length === 0) return children;
  if (!hasMore) return next && <p className="muted">Only the first {rows.length} are shown.</p>;
  return (
    <button disabled={isLoadingMore} onClick={loadMore}>
      Show more
    </button>
  );
}

/** Moves through a list that is read page by page. `next` is the cursor of the following page, if there can be one. */
export function Pager<T>({ cursor, next, go }: { cursor?: T; next?: T; go: (cursor?: T) => void }) {
  if (cursor === undefined && next === undefined) return null;
  return (
    <div className="row">
      {cursor !== undefined && <button onClick={() => go(undefined)}>Back to the start</button>}
      {next !== undefined && <button onClick={() => go(next)}>Next page</button>}
    </div>
  );
}
