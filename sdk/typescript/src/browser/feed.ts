/**
 * Keeps one stream for many topics, for as long as somebody watches one of them. A break costs nothing: the next
 * stream goes on where the last one was, on whichever node answers. Topics come and go the same way, and so does
 * a token that is renewed.
 *
 * A topic that nobody watches any more stays in the stream for a moment, because its watcher may come back. Then it is
 * left out, which ends the user's presence there. Its past is kept until the stream's id is without it, so that a watcher
 * who comes back before that is told the past, and by the stream what follows.
 */
import type { Refused } from "../errors.ts";
import { awaitToken, keepFresh } from "./fresh.ts";
import { Guard, isSeen, whenSeen } from "./guard.ts";
import type { Nodes } from "./nodes.ts";
import { pause, wake } from "./pause.ts";
import { Place } from "./place.ts";
import { CHANGED, type Ear, listen } from "./stream.ts";
import { onTokenChange } from "./token.ts";
import type { Told } from "./told.ts";
import { Topic, type Watcher } from "./topic.ts";

/** A node takes no more in a stream. */
const TOPICS_MAX = 100;
/** Parts of a page that begin to watch together share the new connection. */
const GATHER_MS = 5;
const PAUSE_MS = 250;
const PAUSE_MS_MAX = 15_000;
const STOOD_MS = 5_000;

/** In ms; tests change it. `linger` adds to the time until a user who has closed a watch leaves presence. */
export const feedTimes = { linger: 100 };

/** By these, a client tells its feeds apart. */
export interface FeedOptions {
  latest: boolean;
  /** Where it begins; empty: now. */
  id: string;
}

/** A stream, over all its connections. */
export class Feed {
  readonly #nodes: Nodes;
  readonly #latest: boolean;
  readonly #take: (feed: Feed) => void;
  readonly #topics = new Map<string, Topic>();
  readonly #place: Place;
  #isClosed: boolean; // for others than those that it has: its id may have parts of topics that it does not know
  #asked: readonly Topic[] = []; // in the latest connection
  #stands = false;
  #runs = false;
  #hasChanged = false;
  #wasRefused = false; // the latest connection, for its token, and no stream has begun since
  #ending = new AbortController(); // of what is waited for now
  #retryMs = PAUSE_MS;
  #token: string;
  #session: number; // in which the topics' past was received

  /** `take` is given another feed, which some of the topics have to have. */
  constructor(nodes: Nodes, { latest, id }: FeedOptions, take: (feed: Feed) => void) {
    this.#nodes = nodes;
    this.#latest = latest;
    this.#take = take;
    this.#place = new Place(id);
    this.#isClosed = id !== "";
    this.#token = nodes.token;
    this.#session = nodes.session;
  }

  /** Says whether a watch can join. */
  takes(topic: string, latest: boolean): boolean {
    if (this.#isClosed || latest !== this.#latest) return false;
    this.#followToken();
    return this.#topics.get(topic)?.takesMore ?? this.#watched.length < TOPICS_MAX;
  }

  /** Whether it has ended for good. */
  get isOver(): boolean {
    return this.#isClosed && !this.#runs;
  }

  /** Whether anybody watches. */
  get isWanted(): boolean {
    return this.#watched.length > 0;
  }

  get #watched(): readonly Topic[] {
    return [...this.#topics.values()].filter((topic) => topic.isWatched);
  }

  /** Begins a watch. */
  add(name: string, watcher: Watcher): void {
    const topic = this.#topics.get(name) ?? new Topic(name);
    this.#topics.set(name, topic);
    topic.add(watcher);
    if (!this.#asked.includes(topic) || (watcher.views && !topic.hasViews)) this.#change();
    else if (this.#stands) watcher.connected(!topic.isWaiting);
    if (!this.#runs) void this.#run();
  }

  /** Ends a watch. */
  remove(name: string, watcher: Watcher): void {
    const topic = this.#topics.get(name);
    topic?.remove(watcher);
    if (topic?.isWatched !== false) return;
    setTimeout(() => {
      if (!this.isWanted || this.#asked.some((asked) => !asked.isWatched)) this.#change();
    }, feedTimes.linger);
  }

  /** Ends all watches. */
  close(): void {
    for (const topic of this.#topics.values()) topic.end();
    this.#change();
  }

  /** Reconnects with a new token, so that the node checks access again. Hides one user's past from the next user. */
  readonly #followToken = (): void => {
    const { token, session } = this.#nodes;
    const isNewUser = session !== this.#session;
    if (isNewUser) for (const topic of this.#topics.values()) topic.forgetPast();
    // keepFresh reconnects after an ordinary renewal.
    if (isNewUser || (token !== this.#token && !this.#nodes.renewal)) this.#change();
    [this.#token, this.#session] = [token, session];
  };

  /** Has the node asked for other topics. From now on, nothing is heard of the old connection. */
  #change(): void {
    this.#hasChanged = true;
    this.#ending.abort(CHANGED);
  }

  async #run(): Promise<void> {
    this.#runs = true;
    const unsubscribe = onTokenChange(this.#followToken);
    for (let waitMs = 0; this.isWanted;) {
      await pause(GATHER_MS);
      const [began, { id }] = [Date.now(), this.#place];
      const refused = await this.#connect();
      if (refused) this.#refuse(refused);
      if (refused || this.#hasChanged) continue;
      // A short connection that brought updates is no failure. Growing pauses would outlast the node's buffer.
      const hasWorked = this.#place.id !== id || Date.now() - began > STOOD_MS;
      const leastMs = hasWorked ? 0 : 2 * waitMs;
      waitMs = Math.min(Math.max(leastMs, this.#retryMs), PAUSE_MS_MAX);
      if (isSeen()) await this.#rest(waitMs * (0.5 + Math.random() / 2));
    }
    unsubscribe();
    this.#runs = false;
    this.#isClosed = true;
  }

  #rest(ms: number): Promise<void> {
    for (const topic of this.#watched) topic.connected(false);
    this.#ending = new AbortController();
    return pause(ms, this.#ending.signal);
  }

  /** Returns when the connection has ended, however. */
  async #connect(): Promise<Refused | undefined> {
    const ending = (this.#ending = new AbortController());
    await whenSeen(ending.signal);
    if (ending.signal.aborted) return undefined;
    this.#hasChanged = false;
    this.#asked = this.#watched;
    const { renewal } = this.#nodes;
    if (!renewal) return this.#listen(ending);
    const failure = await awaitToken(renewal, ending.signal);
    if (failure || ending.signal.aborted) return failure?.status === "UNAVAILABLE" ? undefined : failure;
    const { generation } = renewal;
    void keepFresh(renewal, ending.signal, () => this.#change());
    const refused = await this.#listen(ending);
    this.#wasRefused = refused?.status === "UNAUTHENTICATED" && !this.#wasRefused;
    if (!this.#wasRefused) return refused;
    renewal.refuse(generation);
    this.#hasChanged = true;
    return undefined;
  }

  async #listen(ending: AbortController): Promise<Refused | undefined> {
    const guard = new Guard(() => ending.abort());
    for (const topic of this.#asked) topic.reconnect();
    const withViews = this.#asked.filter((topic) => topic.hasViews);
    const topics = [...new Set([...withViews, ...this.#asked])].map(({ name }) => name);
    const wanted = { topics, views: withViews.length, latest: this.#latest, id: this.#place.id };
    try {
      return await listen(this.#nodes, wanted, this.#earOf(guard), ending.signal);
    } finally {
      guard.close();
      ending.abort();
      this.#stands = false;
    }
  }

  #earOf(guard: Guard): Ear {
    return {
      open: () => {
        this.#wasRefused = false;
        wake();
        this.#stand();
      },
      alive: () => guard.heard(),
      at: (id) => this.#move(id),
      retry: (ms) => (this.#retryMs = ms),
      renew: () => this.#change(),
      fault: (names, why) => this.#fault(names, why),
      tell: (told) => this.#tell(told),
    };
  }

  /** Tells the watchers when nothing will be missed from now on. */
  #stand(): void {
    if (this.#stands || !this.#place.knows(this.#asked)) return;
    this.#stands = true;
    for (const topic of this.#asked) topic.connected(true);
  }

  #move(id: string): void {
    if (!this.#place.move(id, this.#asked)) return;
    for (const topic of this.#topics.values())
      if (!topic.isWatched && !this.#asked.includes(topic)) this.#topics.delete(topic.name);
    this.#stand();
  }

  #tell(told: Told | undefined): void {
    const topic = told && this.#topics.get(told.topic);
    if (!topic) {
      this.#reportGap();
      return;
    }
    if (told.at) {
      this.#place.advance(told.at, topic);
      this.#stand();
    }
    topic.hear(told, this.#place.id);
  }

  /** Reports an unreadable event as a gap in every topic, since it could belong to any of them. */
  #reportGap(): void {
    for (const topic of this.#asked) {
      topic.hear({ type: "gap", topic: topic.name }, this.#place.id);
      topic.forgetPast();
    }
  }

  /** Ends the watches of these topics. The node takes denied topics out of the stream, but keeps broken ones. */
  #fault(names: readonly string[], why: Refused): void {
    const lost = this.#asked.filter((topic) => names.includes(topic.name));
    this.#asked = this.#asked.filter((topic) => !lost.includes(topic));
    for (const topic of lost) this.#drop(topic, why);
    const isDenial = why.reason !== "FAULT" && ["PERMISSION_DENIED", "UNAUTHENTICATED"].includes(why.status);
    if (isDenial && this.#asked.length > 0) this.#stand();
    else this.#change();
  }

  /** Ends a topic's watches, so that the next one starts from the current view. */
  #drop(topic: Topic, why: Refused): void {
    topic.end(why);
    if (this.#place.forget(topic)) this.#topics.delete(topic.name);
  }

  /** Ends the watch that was refused. If it is one of several, the topics part, until it is alone. */
  #refuse(why: Refused): void {
    const half = this.#asked.slice(0, this.#asked.length >> 1);
    if (half.length === 0 || why.status === "UNAUTHENTICATED") {
      for (const topic of this.#asked) this.#drop(topic, why);
      return;
    }
    const other = new Feed(this.#nodes, { latest: this.#latest, id: this.#place.id }, this.#take);
    this.#isClosed = other.#isClosed;
    for (const topic of half) {
      this.#topics.delete(topic.name);
      other.#topics.set(topic.name, topic);
    }
    this.#take(other);
    void other.#run();
  }
}
