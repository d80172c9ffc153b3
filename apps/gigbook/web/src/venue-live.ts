// A venue as it is at this moment: what it is, its calendar, what has just happened there, and what becomes of
// one's own wishes ("deeds"). A deed is shown at once, as what it is: being saved, saved, or lost.
import { useEffect, useReducer, useRef } from "preact/hooks";
import { newKey, Refused, Unanswered } from "troupe/browser";
import { connected, GRACE_MS, me, tell } from "./app.js";
import { apply, type Calendar, type Change, extend, fromView, nothing, type Payment, type Slot } from "./calendar.js";
import type { GigbookCreateVenueRequest, GigbookPlace as Place } from "./kinds.js";
import { now } from "./time.js";
import { troupe } from "./troupe.js";

// saving: sent, the cluster has not said yet that it is safe. waiting: there is no connection, it is sent as soon
// as there is one. lost: it did not happen, `why` says why and what can be done.
export interface Deed {
  what: "book" | "cancel" | "pay";
  state: "saving" | "waiting" | "saved" | "lost";
  why?: string;
  withdraw: () => void;
}

export interface Happening extends Change {
  at: number;
  key: number;
}

const PATIENCE_MS = 5 * 60_000; // less than an entity remembers the keys of its calls
const SAVED_MS = 4_000;
const HAPPENINGS_MAX = 6;
const PAGE = 1000;

export class VenueLive {
  place?: Place;
  problem = ""; // why there is nothing to be seen
  isMissing = false;
  calendar: Calendar = nothing;
  isKnown = false; // the calendar has come, or there is none
  deeds: ReadonlyMap<string, Deed> = new Map();
  happenings: Happening[] = [];
  private missed: Change[] | undefined; // what has happened while later slots are being read
  private count = 0;

  constructor(readonly id: string, private readonly changed: () => void) {}

  start() {
    const ending = new AbortController();
    const watch = troupe.watch(`venue:${this.id}`, {
      hear: ({ now: view, event }) => {
        if (event) this.hear(event);
        else this.takeView(view ?? {});
      },
      connected: (is) => (connected.value = is),
      refused: (why) => {
        this.problem = tell(why);
        this.changed();
      },
    });
    void this.read(ending.signal);
    return () => {
      ending.abort();
      watch.close();
    };
  }

  private async read(signal?: AbortSignal) {
    const began = Date.now();
    const retrying = () => {
      if (Date.now() - began < GRACE_MS) return;
      this.problem = "The venue is not available yet. Retrying…";
      this.changed();
    };
    try {
      const reply = await troupe.get("venue", this.id, { timeout: Infinity, retrying, signal }).get();
      this.place = reply.place;
      this.isMissing = false;
      this.problem = "";
      // A venue that has never had a slot shows no calendar.
      this.isKnown ||= !reply.bookings && !reply.open_slots && !reply.closed_slots;
    } catch (error) {
      if (!(error instanceof Refused)) return; // the page was left
      this.isMissing = error.status === "NOT_FOUND";
      this.problem = tell(error);
    }
    this.changed();
  }

  async create(place: GigbookCreateVenueRequest) {
    await troupe.get("venue", this.id, { durable: true }).create(place);
    await this.read();
  }

  private takeView(view: { until?: string; slots?: Slot[] }) {
    this.calendar = fromView(view);
    this.isKnown = true;
    this.changed();
  }

  private hear(change: Change) {
    this.isKnown = true;
    this.missed?.push(change);
    this.calendar = apply(this.calendar, change);
    if (change.user) {
      const happening = { ...change, at: Date.now(), key: ++this.count };
      this.happenings = [happening, ...this.happenings].slice(0, HAPPENINGS_MAX);
    }
    this.changed();
  }

  // The view has the next three months. Later slots are read when somebody turns to them.
  async readUntil(until: string) {
    if (this.missed || !this.isKnown || this.calendar.until === "" || until <= this.calendar.until) return;
    this.missed = [];
    try {
      const reply = await troupe.get("venue", this.id).slots({ after: this.calendar.until, limit: PAGE });
      this.calendar = extend(this.calendar, reply.slots, reply.next || "9999");
      for (const change of this.missed) this.calendar = apply(this.calendar, change);
    } catch {
      // The months stay without them; whoever turns the page again asks again.
    }
    this.missed = undefined;
    this.changed();
  }

  // ---- deeds ----

  private set(slot: string, deed: Deed | undefined) {
    const deeds = new Map(this.deeds);
    if (deed) deeds.set(slot, deed);
    else deeds.delete(slot);
    this.deeds = deeds;
    this.changed();
  }

  forget(slot: string) {
    this.set(slot, undefined);
  }

  private async act(what: Deed["what"], slot: string, request: Record<string, unknown>, change: Change) {
    const ending = new AbortController();
    const deed: Deed = { what, state: connected.value ? "saving" : "waiting", withdraw: () => ending.abort() };
    this.set(slot, deed);
    try {
      await troupe.call(`venue/${this.id}`, what, { slot, user: me.value, ...request }, {
        timeout: PATIENCE_MS,
        signal: ending.signal,
        retrying: () => this.set(slot, { ...deed, state: "waiting" }),
      });
      this.calendar = apply(this.calendar, change);
      const saved: Deed = { ...deed, state: "saved" };
      this.set(slot, saved);
      setTimeout(() => this.deeds.get(slot) === saved && this.forget(slot), SAVED_MS);
    } catch (error) {
      if (!(error instanceof Refused || error instanceof Unanswered)) throw error;
      if (ending.signal.aborted) this.forget(slot);
      else this.set(slot, { ...deed, state: "lost", why: this.explain(what, slot, error) });
    }
  }

  private explain(what: Deed["what"], slot: string, error: Refused | Unanswered): string {
    const holder = this.calendar.slots.get(slot)?.booking?.user ?? /booked by user\/(.*) \(reference/.exec(error.message)?.[1];
    if (error instanceof Unanswered)
      return "No answer has come for five minutes. Once the connection is back, the calendar shows whether it was done.";
    if (what === "book" && error.status === "ALREADY_EXISTS")
      return holder === me.value ? "You have booked this already." : `${holder ?? "Somebody"} was a moment faster.`;
    if (what !== "book" && error.status === "NOT_FOUND") return "This booking is not there any more.";
    return tell(error);
  }

  book(slot: string) {
    const reference = newKey();
    return this.act("book", slot, { reference }, { news: "BOOKED", slot, user: me.value, reference });
  }

  cancel({ slot, booking }: Slot) {
    const reference = booking?.reference;
    return this.act("cancel", slot, { reference, refund: booking?.payment !== undefined },
      { news: "CANCELLED", slot, user: me.value, reference });
  }

  pay({ slot, booking }: Slot, payment: Payment) {
    return this.act("pay", slot, { ...payment, reference: newKey() },
      { news: "PAID", slot, user: me.value, reference: booking?.reference, payment });
  }

  get isBusy() {
    return [...this.deeds.values()].some(({ state }) => state === "saving" || state === "waiting");
  }
}

export function useVenue(id: string): VenueLive {
  const [, changed] = useReducer((n: number) => n + 1, 0);
  const live = useRef<VenueLive>(undefined);
  if (live.current?.id !== id) live.current = new VenueLive(id, () => changed(undefined));
  useEffect(() => live.current?.start(), [id]);
  useEffect(() => {
    // Who leaves now would not hear whether it was saved.
    const warn = (event: BeforeUnloadEvent) => live.current?.isBusy && event.preventDefault();
    addEventListener("beforeunload", warn);
    return () => removeEventListener("beforeunload", warn);
  }, []);
  return live.current;
}

export const isOver = (slot: string) => slot < now();
