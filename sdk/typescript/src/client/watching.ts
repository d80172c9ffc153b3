/**
 * Watches topics: watchers, and the polls that wait for all of them.
 *
 * A *watcher* has a token, which says what it has heard already, on whatever node. It is in one poll at a time, so its
 * news come in order. Polls without news all end at the same moments, and are put together then; in between, topics
 * with many events have polls of their own. So a thousand watchers cost little more than a few.
 *
 * Watchers of different users never share a poll. A waiting poll keeps its user present in all its topics, so the node
 * is asked to answer it when one of its watchers is closed.
 *
 * A watcher whose owner does not keep up is not polled until enough is read. The node keeps some events meanwhile, and
 * says if that was not enough.
 */
import { receivedRefusal, Refused } from "../errors.ts";
import { isQueryTopic } from "../queries/query.ts";
import { Call, errorOf } from "./call.ts";
import type { Core } from "./core.ts";
import { pollRequest, readPollReply, type TopicNews } from "./polls.ts";
import { callBody, Code, statusOf } from "./rpc.ts";
import { targetOf } from "./target.ts";

/** A node takes no more in a poll. */
const TOPICS_MAX = 1000;
/** News of one topic mean another poll for all that were in the same, so it is only some of many. */
const TOPICS_TOGETHER = 64;
const POLLS_LONG_MAX = 48;
const POLLS_SHORT_MAX = 16;
/** Users cannot share polls, so there are more then. With the short ones, all that a node holds for a connection. */
const POLLS_LONG_MAX_OF_USERS = 496;
/** Watches wait so long for another program to replace a token that has ended. */
const TOKEN_WAIT_MS = 60_000;
const LONG_MS = 10_000;
const SHORT_MS = 250;
const ANSWER_MS = 2000;
const REPEAT_MS = 50;
const REPEAT_DOUBLINGS = 6;

const FAULT = { reason: "FAULT", execution: "MAY_HAVE_RUN" } as const;
const FINAL = new Set<number>([
  Code.INVALID_ARGUMENT,
  Code.UNIMPLEMENTED,
  Code.PERMISSION_DENIED,
  Code.UNAUTHENTICATED,
]);

/** Waits for news of a topic. */
export interface Watcher {
  readonly topic: string;
  /** In whose name it watches; empty: in the client's own. */
  readonly user: string;
  readonly latest: boolean;
  /** Up to where it has heard everything; empty: it has not begun. */
  token: string;
  /** Identifies the last view. Undefined: changed views are not wanted. */
  viewToken: string | undefined;
  /** Enough waits to be read. */
  readonly isFull: boolean;
  /** Takes what a poll says of its topic. */
  hear(news: TopicNews): void;
  /** Is told that there will be no more news, and why. */
  end(why?: Refused): void;
}

/** Notes about a watcher. */
interface State {
  polled: boolean;
  /** A node has refused a poll with this and others: it has to go alone. */
  suspect: boolean;
}

type Taken = Map<string, Watcher[]>;

const wantSame = (a: Watcher, b: Watcher) =>
  a.token === b.token && a.latest === b.latest && a.viewToken === b.viewToken;

/** Returns the error that ends a topic's watches, if any. */
function refusalIn({ topic, fault, faultMessage = "" }: TopicNews): Refused | undefined {
  if (fault) return receivedRefusal(statusOf(fault), faultMessage, isQueryTopic(topic) ? undefined : FAULT);
  return undefined;
}

/** The polls of a client. */
export class Watching {
  #core: Core;
  #all = new Map<Watcher, State>();
  #idle = new Set<Watcher>();
  #left = new Map<string, Watcher[]>(); // by user: closed while their polls wait
  #longMax = POLLS_LONG_MAX;
  #refusedAt: number | undefined;
  #polls = 0;
  #failures = 0;
  #timer: NodeJS.Timeout | undefined;

  /** Begins with nobody. */
  constructor(core: Core) {
    this.#core = core;
  }

  /** Polls for the watcher from now on. */
  add(watcher: Watcher): void {
    this.#all.set(watcher, { polled: false, suspect: false });
    if (watcher.user) this.#longMax = POLLS_LONG_MAX_OF_USERS;
    this.goOn(watcher);
  }

  /** Polls for it no longer. */
  remove(watcher: Watcher, why?: Refused): void {
    const state = this.#all.get(watcher);
    if (!state) return;
    this.#all.delete(watcher);
    this.#idle.delete(watcher);
    if (state.polled && (watcher.topic.includes(":") || isQueryTopic(watcher.topic))) {
      if (!this.#left.get(watcher.user)?.push(watcher)) this.#left.set(watcher.user, [watcher]);
      if (!this.#timer) this.#pumpIn(0);
    }
    watcher.end(why);
  }

  /** Ends all. */
  close(): void {
    for (const watcher of [...this.#all.keys()]) this.remove(watcher);
    clearTimeout(this.#timer);
  }

  /** Has the watcher wait for the next poll, if it is in none and enough has been read. */
  goOn(watcher: Watcher): void {
    if (this.#all.get(watcher)?.polled !== false || watcher.isFull) return;
    this.#idle.add(watcher);
    if (!this.#timer) this.#pumpIn(0);
  }

  // ---- polls ----

  #pumpIn(pause: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#pump(), pause).unref();
  }

  #pump(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (!this.#core.closed) this.#leave();
    while (this.#idle.size > 0 && this.#polls < this.#longMax + POLLS_SHORT_MAX && !this.#core.closed)
      this.#send(this.#take());
  }

  /** Ends the polls of closed watchers. If this request fails, they end after LONG_MS. */
  #leave(): void {
    const target = targetOf("$topic/self", "poll");
    for (const [user, watchers] of this.#left) {
      while (watchers.length > 0) {
        const body = callBody(target.head, pollRequest(watchers.splice(0, TOPICS_MAX), 1, true), {});
        const call = new Call(target, body, ANSWER_MS, () => {}, true);
        call.user = user;
        this.#core.put(call);
      }
    }
    this.#left.clear();
  }

  /** Takes idle watchers that fit into one poll, which tells those of a topic the same. */
  #take(): Taken {
    const taken: Taken = new Map();
    const most = Math.min(TOPICS_MAX, Math.max(TOPICS_TOGETHER, Math.floor((2 * this.#all.size) / POLLS_LONG_MAX)));
    let alone: boolean | undefined;
    let user: string | undefined;
    for (const watcher of this.#idle) {
      if (watcher.user !== (user ??= watcher.user)) continue;
      const state = this.#all.get(watcher)!;
      alone ??= state.suspect;
      const same = taken.get(watcher.topic);
      if (!same) {
        if (taken.size > 0 && (alone || state.suspect || taken.size === most)) continue;
        taken.set(watcher.topic, [watcher]);
      } else if (wantSame(same[0]!, watcher)) {
        same.push(watcher);
      } else {
        continue;
      }
      this.#idle.delete(watcher);
      state.polled = true;
    }
    return taken;
  }

  #send(taken: Taken): void {
    const first = [...taken.values()].map((same) => same[0]!);
    let wait = SHORT_MS;
    if (this.#polls < this.#longMax && !this.#all.get(first[0]!)!.suspect)
      wait = LONG_MS - (performance.now() % LONG_MS);
    this.#polls++;
    const target = targetOf("$topic/self", "poll");
    const body = callBody(target.head, pollRequest(first, Math.max(1, Math.round(wait))), {});
    const call = new Call(target, body, wait + ANSWER_MS, () => this.#takeAnswer(call, taken), true);
    call.user = first[0]!.user;
    this.#core.put(call);
  }

  #takeAnswer(call: Call, taken: Taken): void {
    this.#polls--;
    const states = [...taken.values()].flat().flatMap((watcher) => this.#all.get(watcher) ?? []);
    for (const state of states) state.polled = false;
    const { code, payload } = call.result;
    if (!call.error && FINAL.has(code) && !this.#waitsForToken(code, taken)) {
      this.#takeRefusal(taken, errorOf(call.result));
      return;
    }
    let all: TopicNews[] | undefined;
    try {
      if (!call.error && code === Code.OK) all = readPollReply(payload);
    } catch {
      // As any other answer that is none.
    }
    if (!all) {
      this.#pumpIn(REPEAT_MS * 2 ** this.#failures);
      this.#failures = Math.min(this.#failures + 1, REPEAT_DOUBLINGS);
      this.#rest(taken);
      return;
    }
    this.#failures = 0;
    this.#refusedAt = undefined;
    for (const state of states) state.suspect = false;
    this.#tell(all, taken);
  }

  /** Says whether watches that have begun outlast this refusal: the token's file may be renewed a little late. */
  #waitsForToken(code: number, taken: Taken): boolean {
    if (code !== Code.UNAUTHENTICATED || !this.#core.expectsToken) return false;
    this.#refusedAt ??= performance.now();
    return performance.now() - this.#refusedAt < TOKEN_WAIT_MS && [...taken.values()].some((same) => same[0]!.token);
  }

  #tell(all: TopicNews[], taken: Taken): void {
    const told: Taken = new Map();
    for (const news of all) {
      const watchers = taken.get(news.topic) ?? [];
      taken.delete(news.topic);
      told.set(news.topic, watchers);
      for (const watcher of watchers) {
        const refusal = refusalIn(news);
        if (refusal) this.remove(watcher, refusal);
        if (!this.#all.has(watcher)) continue;
        watcher.hear(news);
        watcher.token = news.token || watcher.token;
        if (watcher.viewToken !== undefined && (news.viewToken || news.view)) watcher.viewToken = news.viewToken ?? "";
      }
    }
    // Where there was news, there will be more: apart from the others.
    if (taken.size > 0 && told.size > 0) {
      this.#rest(taken);
      this.#pump();
    }
    this.#rest(taken);
    this.#rest(told);
  }

  #rest(taken: Taken): void {
    for (const watcher of [...taken.values()].flat()) this.goOn(watcher);
  }

  /** Ends the watchers that a node refuses. Of several topics it may be one that is refused. */
  #takeRefusal(taken: Taken, why: Refused): void {
    for (const watcher of [...taken.values()].flat()) {
      const state = this.#all.get(watcher);
      if (taken.size === 1) this.remove(watcher, why);
      else if (state) state.suspect = true;
    }
    this.#rest(taken);
  }
}
