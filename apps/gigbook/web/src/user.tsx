// A user's gigs to come. One's own page has the inbox, too, and changes by itself.
import { useEffect, useReducer, useRef } from "preact/hooks";
import { Refused } from "troupe/browser";
import { askWho } from "./account.js";
import { connected, GRACE_MS, me, tell, urlOf, useClock } from "./app.js";
import type { GigbookGig as Gig, GigbookNotice as Notice } from "./kinds.js";
import { load, placeOf, unload } from "./places.js";
import { ago, dayOf, anyDay, now, timeOf } from "./time.js";
import { troupe } from "./troupe.js";

class UserLive {
  name = "";
  bio = "";
  gigs?: Gig[];
  notices: Notice[] = [];
  problem = "";
  private isReading = false;
  private again = false;
  private signal?: AbortSignal;

  constructor(readonly id: string, private readonly isMe: boolean, private readonly changed: () => void) {}

  start() {
    const ending = new AbortController();
    this.signal = ending.signal;
    if (!this.isMe) {
      void this.read();
      return () => ending.abort();
    }
    const watch = troupe.watch(`user:${this.id}`, {
      hear: () => void this.read(),
      connected: (is) => {
        connected.value = is;
        if (is) void this.read();
      },
      refused: (why) => {
        this.problem = tell(why);
        this.changed();
      },
    });
    return () => {
      ending.abort();
      watch.close();
    };
  }

  // A user has no view: so whatever happens, the lists are read again; one reading for many events.
  private async read() {
    this.again = true;
    if (this.isReading) return;
    this.isReading = true;
    const began = Date.now();
    const retrying = () => {
      if (Date.now() - began < GRACE_MS) return;
      this.problem = "The user is not available yet. Retrying…";
      this.changed();
    };
    const patiently = troupe.get("user", this.id, { timeout: Infinity, retrying, signal: this.signal });
    while (this.again) {
      this.again = false;
      try {
        const [gigs, inbox, user] = await Promise.all([
          patiently.bookings({ after: `${now()}/`, limit: 1000 }),
          this.isMe ? patiently.inbox() : undefined,
          troupe.get("user", this.id).get().catch(() => undefined), // a profile is not needed for booking
        ]);
        this.gigs = gigs.bookings;
        this.notices = inbox?.notices.reverse() ?? [];
        this.name = user?.profile?.name ?? "";
        this.bio = user?.profile?.bio ?? "";
        this.problem = "";
      } catch (error) {
        if (error instanceof Refused) this.problem = tell(error); // else the page was left
      }
      this.changed();
    }
    this.isReading = false;
  }
}

const news: Record<string, string> = {
  BOOKED: "Booked", CANCELLED: "Cancelled", LAPSED: "Not paid in time, so it is free again", SOON: "Soon",
};

const Where = ({ venue, slot }: { venue: string; slot: string }) => (
  <a href={urlOf({ venue, day: dayOf(slot) })}>{placeOf(venue)?.name ?? `Venue ${venue}`}</a>
);

function Gigs({ gigs, isMe }: { gigs?: Gig[]; isMe: boolean }) {
  return (
    <section class="card stack" aria-labelledby="gigs">
      <h2 id="gigs">Gigs to come {gigs && gigs.length > 0 && <span class="soft">{gigs.length}</span>}</h2>
      {!gigs ? <p class="soft">Reading the list…</p> : gigs.length === 0
        ? <p class="empty">No gigs yet. {isMe && <a href="?">Find a venue and book one</a>}</p>
        : <ul class="gigs">{gigs.map(({ venue, slot }) => (
          <li key={`${slot}/${venue}`} class="flash">
            <span>{anyDay(slot)}, {timeOf(slot)}</span> <strong><Where {...{ venue, slot }} /></strong>
          </li>
        ))}</ul>}
    </section>
  );
}

function Inbox({ notices }: { notices: Notice[] }) {
  return (
    <section class="card stack" aria-labelledby="inbox">
      <h2 id="inbox">Inbox</h2>
      {notices.length === 0 ? <p class="empty">Nothing yet. Bookings, cancellations and reminders come here.</p>
        : <ul class="lines" aria-live="polite">{notices.map(({ at_ms, news: what, venue, slot }, index) => (
          <li key={`${at_ms}/${notices.length - index}`} class="flash">
            <span><span class={`tag ${what === "BOOKED" ? "ok" : what === "SOON" ? "accent" : "warn"}`}>{news[what] ?? what}</span>{" "}
              <Where {...{ venue, slot }} />, {anyDay(slot)}, {timeOf(slot)}</span>
            <span class="soft small">{ago(Number(at_ms))}</span>
          </li>
        ))}</ul>}
    </section>
  );
}

export function UserPage({ id }: { id: string }) {
  const [, changed] = useReducer((n: number) => n + 1, 0);
  const live = useRef<UserLive>(undefined);
  const isMe = me.use() === id;
  useClock();
  if (live.current?.id !== id) live.current = new UserLive(id, isMe, () => changed(undefined));
  useEffect(() => {
    document.title = `${id} – gigbook`;
    const more = () => changed(undefined);
    load(more).catch(() => {}); // for the names of venues
    const stop = live.current?.start();
    return () => {
      stop?.();
      unload(more);
    };
  }, [id]);
  const { name, bio, gigs, notices, problem } = live.current;
  return (
    <>
      <header class="stack tight">
        <h1>{name || id}</h1>
        <p class="soft">{bio} Times are in UTC.</p>
      </header>
      {problem && <p class="notice bad" role="alert">{problem}</p>}
      <div class="columns" style="--column: 400px">
        <Gigs {...{ gigs, isMe }} />
        {isMe && <Inbox notices={notices} />}
      </div>
    </>
  );
}

export function NobodyPage() {
  useEffect(() => void (document.title = "Your gigs – gigbook"), []);
  return (
    <>
      <h1>Your gigs</h1>
      <section class="card stack">
        <p>Your gigs and your inbox are here once you have logged in.</p>
        <p class="row"><button type="button" class="primary" onClick={askWho}>Log in or sign up</button></p>
      </section>
    </>
  );
}
