/** A topic that is watched, by one part of a page or by several. */
import type { Refused } from "../errors.ts";
import type { News } from "../news.ts";
import type { Told } from "./told.ts";

/** A view that the node keeps current, or undefined if the node has not confirmed that. */
export type Pushed = { view: unknown } | undefined;

/** The key of an internal watch option: a function that gets each `Pushed`, before the update itself. */
export const ON_PUSHED = Symbol();

/** Hears a topic. */
export interface Watcher {
  readonly views: boolean | undefined;
  readonly latest: boolean | undefined;
  readonly pushed: ((pushed: Pushed) => void) | undefined;
  hear(news: News): void;
  /** Told when it changes. */
  connected(is: boolean): void;
  /** There will be no more news. */
  end(why?: Refused): void;
}

const PAST_MAX = 200;

/**
 * The watchers of a topic, and its past: what it has shown last, and the events since. Who comes later is told that
 * first, so he knows what the others know, and the stream need not begin anew.
 */
export class Topic {
  readonly name: string;
  readonly #watchers = new Set<Watcher>();
  #past: News[] | undefined = []; // undefined: it is too long, or must not be replayed
  #hasBegun = false;
  #digest: string | undefined; // of the last view
  #pushed: Pushed;
  /** Whether the latest connection has asked for changed views. */
  hasViews = false;
  /** Whether the node cannot keep a live query current. A view follows when it can again. */
  isWaiting = false;

  constructor(name: string) {
    this.name = name;
  }

  /** Whether the past is known to its end. */
  get takesMore(): boolean {
    return this.#past !== undefined;
  }

  /** Whether anybody listens. */
  get isWatched(): boolean {
    return this.#watchers.size > 0;
  }

  /** Prepares for a new connection, which has to confirm changed views again. */
  reconnect(): void {
    this.hasViews = [...this.#watchers].some(({ views }) => views);
    if (!this.hasViews) this.#digest = undefined;
    this.#push(undefined);
  }

  #push(pushed: Pushed): void {
    this.#pushed = pushed;
    for (const watcher of [...this.#watchers]) watcher.pushed?.(pushed);
  }

  /** Tells a new watcher the past, and from now on the news. */
  add(watcher: Watcher): void {
    this.#watchers.add(watcher);
    watcher.pushed?.(this.#pushed);
    if (watcher.latest && !watcher.views) return;
    for (const news of this.#past ?? []) watcher.hear(news);
  }

  /** Tells him no more. */
  remove(watcher: Watcher): void {
    this.#watchers.delete(watcher);
  }

  /** Tells what a stream has told. */
  hear(told: Told, token: string): void {
    if (told.type !== "waiting") this.#hearUpdate(told, token);
    if (told.type !== (this.isWaiting ? "view" : "waiting")) return;
    this.isWaiting = !this.isWaiting;
    this.connected(true);
  }

  #hearUpdate({ type, value, missed: known, digest, changed }: Told, token: string): void {
    const isRepeated = digest === this.#digest;
    if (type !== "event") {
      this.#digest = digest;
      this.#push(digest ? { view: changed ? (value ?? undefined) : value } : undefined);
    }
    if (changed) {
      if (!isRepeated) this.#tellChange({ topic: this.name, token, now: value, missed: 0 });
      return;
    }
    const isEvent = type === "event";
    const missed = known ?? (isEvent || (type === "view" && !this.#hasBegun) ? 0 : -1);
    this.#hasBegun = true;
    this.#tell(
      { topic: this.name, token, ...(type !== "gap" && { [isEvent ? "event" : "now"]: value }), missed },
      isEvent,
    );
  }

  /** Makes later watchers start from the node's current view, on another stream. */
  forgetPast(): void {
    this.#past = undefined;
  }

  #tellChange(news: News): void {
    this.#hasBegun = true;
    this.#past = news.now === null ? [] : [news];
    for (const watcher of [...this.#watchers]) if (watcher.views) watcher.hear(news);
  }

  #tell(news: News, isEvent: boolean): void {
    if (!isEvent) this.#past = "now" in news ? [news] : [];
    else if (this.#past?.length === PAST_MAX) this.#past = undefined;
    else if (this.#past?.length) this.#past.push(news); // without a view, the past leads to nothing
    for (const watcher of [...this.#watchers]) watcher.hear(news);
  }

  /** Tells whether the stream stands. */
  connected(is: boolean): void {
    for (const watcher of [...this.#watchers]) watcher.connected(is && !this.isWaiting);
  }

  /** Ends all watches. Later watchers do not get the past, which the user may no longer be allowed to see. */
  end(why?: Refused): void {
    if (this.#hasBegun) this.forgetPast();
    for (const watcher of [...this.#watchers]) watcher.end(why);
    this.#watchers.clear();
  }
}
