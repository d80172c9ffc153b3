/**
 * Sends calls, and sends them again until they are answered.
 *
 * Calls that are made at the same time leave together. As long as few requests are under way, each call has one of its
 * own, so that none waits for the answer to another; beyond that they share requests, which is much cheaper for nodes.
 *
 * Until its deadline a call is repeated when its answer is lost, or when it is UNAVAILABLE, ABORTED, UNKNOWN or BUSY. Its
 * request id ensures that it is executed once (docs/reference/c-client.md, "Retries"). A transaction that has exceeded
 * its time limit would do so again, and is not repeated.
 *
 * A call that is refused for its token is repeated once, if there is another one. Calls wait while a token is fetched.
 *
 * The deadlines of calls are all that keeps the process alive.
 */
import { type Refused, Unanswered } from "../errors.ts";
import { textOf, type Address } from "./address.ts";
import { type Call, errorOf } from "./call.ts";
import { Ids } from "./ids.ts";
import type { Keys } from "./keys.ts";
import type { Link } from "./link.ts";
import { Nodes } from "./nodes.ts";
import { Queue } from "./queue.ts";
import * as rpc from "./rpc.ts";
import { Code } from "./rpc.ts";

/** Requests under way on a connection. A node stops reading at twice as many. */
const REQUESTS_MAX = 1024;
/** Beyond so many, calls share requests. */
const REQUESTS_OF_ONE = 64;
const SHARED_CALLS_MAX = 64;
const SHARED_BYTES_MAX = 256 << 10;
/** Calls share a request if their answers are expected to be no larger together. */
const ANSWERS_BYTES_MAX = 1 << 20;
const REPEAT_MS = 20;
const REPEAT_DOUBLINGS = 5;
/** The deadline at the node is so much before ours, for its last word to get here. */
const ANSWER_MARGIN_MS = 100;

const REPEATED = new Set<number>([Code.UNAVAILABLE, Code.ABORTED, Code.UNKNOWN]);

const marginOf = (left: number) => Math.min(left / 8, ANSWER_MARGIN_MS);

/** Sends calls to the cluster. */
export class Core {
  closed = false;
  #keys: Keys;
  #ids = new Ids();
  #addresses: string;
  #nodes: Nodes;
  /** Made in this tick. */
  #new: Call[] = [];
  /** For whom there is no connection. */
  #waiting = new Queue<Call>();
  #open = new Set<Call>();
  #woken = false;
  #awaitsToken = false;
  #answerBytes = 0;

  constructor(addresses: readonly Address[], keys: Keys, direct: boolean) {
    this.#keys = keys;
    this.#addresses = addresses.map(textOf).join(", ");
    this.#nodes = new Nodes(addresses, keys, direct, {
      room: () => this.#wake(),
      over: (link) => {
        for (const call of link.queue.drain()) this.#enqueue(call);
        this.#wake();
      },
    });
  }

  /** Ends everything, for good. */
  close(): void {
    this.closed = true;
    for (const call of [...this.#open]) this.#fail(call, "the client was closed before a reply arrived");
    this.#nodes.close();
  }

  // ---- out ----

  /** Makes a call, at the end of this tick. */
  put(call: Call): void {
    call.deadline = performance.now() + call.timeout;
    // Answers that came while the machine slept, or this program was busy, are read before the call expires.
    call.alarm = setTimeout(() => setImmediate(() => this.#expire(call)), call.timeout);
    if (call.isPoll) call.alarm.unref(); // a reader who waits for news keeps the process alive
    this.#open.add(call);
    this.#new.push(call);
    this.#wake();
  }

  /** Forgets a call whose caller waits no longer. Says whether it may have been executed. */
  drop(call: Call): boolean {
    call.done = true;
    this.#settle(call);
    return call.unknown || call.flies !== undefined;
  }

  #wake(): void {
    if (this.#woken || this.closed) return;
    this.#woken = true;
    process.nextTick(() => this.#pump());
  }

  /** Sends what waits, as far as there is room. */
  #pump(): void {
    this.#woken = false;
    if (this.#open.size > 0 && !this.#keys.isReady()) {
      void this.#awaitToken();
      return;
    }
    while (this.#waiting.peek()?.done) this.#waiting.shift();
    const waiting = this.#nodes.seed ? this.#waiting.drain() : [];
    const calls = waiting.concat(this.#new);
    this.#new = [];
    for (const call of calls) this.#enqueue(call);
    for (const link of this.#nodes.up()) if (link.queue.length > 0) this.#sendQueue(link);
    if (this.#waiting.length > 0) void this.#nodes.seek();
  }

  /** Holds all calls back until the token function has been asked. Ends them if it refuses. */
  async #awaitToken(): Promise<void> {
    if (this.#awaitsToken) return;
    this.#awaitsToken = true;
    const failure = await this.#keys.renewal?.renew();
    this.#awaitsToken = false;
    this.#new = this.#new.filter((call) => !call.done);
    if (failure && failure.status !== "UNAVAILABLE")
      for (const call of [...this.#open]) if (!call.flies) this.#refuse(call, failure);
    this.#wake();
  }

  #refuse(call: Call, { status, message }: Refused): void {
    call.result = rpc.result((Code as Record<string, number>)[status] ?? Code.UNAUTHENTICATED, message);
    if (call.unknown) this.#fail(call, message);
    else this.#finish(call);
  }

  /** Whether a token that nodes refuse may soon be replaced by another program. */
  get expectsToken(): boolean {
    return this.#keys.expectsToken;
  }

  #enqueue(call: Call): void {
    if (!call.done) (this.#nodes.wayTo(call.target)?.queue ?? this.#waiting).push(call);
  }

  #sendQueue(link: Link): void {
    const now = performance.now();
    const free = Math.max(1, REQUESTS_OF_ONE - link.flight.size);
    const most = Math.min(SHARED_CALLS_MAX, Math.max(1, Math.floor(ANSWERS_BYTES_MAX / (this.#answerBytes + 1))));
    const share = Math.min(Math.ceil(link.queue.length / free), most);
    while (link.flight.size < REQUESTS_MAX && !link.full) {
      const calls = takeNext(link.queue, share);
      if (calls.length === 0) break;
      this.#send(link, calls, now);
    }
    link.flush();
    this.#nodes.expectAnswers();
  }

  #send(link: Link, calls: Call[], now: number): void {
    let span = calls[0]!.span;
    if (!span && !calls[0]!.isPoll) {
      span = this.#ids.begin();
      for (const call of calls) {
        call.span = span;
        call.sequence = this.#ids.draw(span);
      }
    }
    let left = 0;
    for (const call of calls) {
      call.tries++;
      call.flies = link;
      call.answered = false;
      left = Math.max(left, call.deadline - now);
    }
    const head = {
      timeoutMs: Math.max(1, Math.floor(left - marginOf(left))),
      client: span?.client ?? 0n,
      acked: span ? this.#ids.acked(span) : 0n,
      token: this.#keys.token,
      user: calls[0]!.user,
    };
    link.send(rpc.requestBody(head, calls), {
      calls,
      sent: now,
      onReply: (body) => this.#takeReply(link, calls, body, head.token),
      onLost: () => this.#takeLost(calls),
    });
  }

  // ---- in ----

  #takeReply(link: Link, calls: Call[], body: Buffer, token: string): void {
    let results: rpc.Result[];
    try {
      results = rpc.readReply(body, calls.length);
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      for (const call of calls)
        this.#fail(
          call,
          `the node's reply cannot be read (${why}); check that the client and node versions are compatible`,
        );
      return;
    }
    this.#answerBytes = Math.max(body.length / results.length, (this.#answerBytes * 7) / 8);
    const again: Call[] = [];
    for (const [i, call] of calls.entries()) {
      const result = results[i]!;
      if (result.owner.length > 0) this.#learn(call, result, link);
      if (result.code === Code.UNAVAILABLE) void this.#nodes.doubt(link);
      if (call.done) continue;
      call.flies = undefined;
      call.answered = true;
      if (result.code === Code.OK) {
        call.result = result;
        this.#finish(call);
      } else if (this.#wantsRepeat(call, result, token)) {
        again.push(call);
      } else {
        this.#finish(call);
      }
    }
    this.#repeat(again);
    if (link.queue.length > 0) this.#wake();
  }

  #learn(call: Call, result: rpc.Result, link: Link): void {
    try {
      this.#nodes.learn(call.target, rpc.readOwner(result.owner), link);
    } catch {
      // The call is answered all the same.
    }
  }

  /** Takes a result that is not OK. Says whether to try again, if there is time. */
  #wantsRepeat(call: Call, result: rpc.Result, token: string): boolean {
    const { unknown } = call;
    call.keepsId ||= unknown || REPEATED.has(result.code);
    if (result.cause?.reason === "APPLICATION") call.refusal = result;
    if (unknown && rpc.isRefusal(result)) {
      const latest = `${rpc.statusOf(result.code)}: ${result.message}`;
      const text = `an earlier attempt may have been executed; the last attempt failed with: ${latest}`;
      const cause = { reason: "NODE", execution: "MAY_HAVE_RUN", error_id: result.cause?.error_id } as const;
      call.result = rpc.result(Code.UNKNOWN, text, cause);
    } else {
      call.result = result;
      call.unknown = result.code === Code.UNKNOWN;
    }
    if (result.code === Code.UNAUTHENTICATED && rpc.isRefusal(result) && !call.renewed)
      return (call.renewed = this.#keys.replace(token));
    if (call.isPoll || result.cause?.reason === "TIME_LIMIT") return false;
    if (REPEATED.has(result.code)) return true;
    const span = call.span!;
    const isBusy = result.cause?.reason === "BUSY";
    if (call.keepsId || span.keyed !== undefined) return isBusy;
    // Nobody has executed the call. It gets a new id if the old one is refused for its time, or would age while it waits.
    if (result.code === Code.OUT_OF_RANGE && result.sequenceFrom !== 0n)
      this.#ids.learn(span.client, call.sequence, result.sequenceFrom);
    else if (!isBusy) return false;
    span.open--;
    call.span = undefined;
    call.sequence = 0n;
    return true;
  }

  /** Takes calls whose connection is gone, and which may have been executed. */
  #takeLost(calls: Call[]): void {
    const again: Call[] = [];
    for (const call of calls) {
      if (call.done) continue;
      call.flies = undefined;
      call.unknown = true;
      if (call.isPoll) this.#fail(call, `the connection was lost (${this.#nodes.why})`);
      else again.push(call);
    }
    this.#repeat(again);
  }

  /** Sends calls again after a pause, which grows with each attempt. */
  #repeat(calls: Call[]): void {
    const now = performance.now();
    const pauses = new Map<number, Call[]>(); // by attempts, so that those that were together stay so
    for (const call of calls) {
      const tries = Math.min(call.tries - 1, REPEAT_DOUBLINGS);
      const together = pauses.get(tries);
      if (together) together.push(call);
      else pauses.set(tries, [call]);
    }
    for (const [tries, together] of pauses) {
      const pause = REPEAT_MS * 2 ** tries * (0.5 + Math.random() / 2);
      // A node could not answer in the time that is kept for its last word.
      const isInTime = (call: Call) => now + pause + marginOf(call.timeout) < call.deadline;
      const inTime = together.filter(isInTime);
      for (const call of together) if (!isInTime(call)) this.#expire(call);
      setTimeout(() => {
        this.#new = inTime.concat(this.#new);
        this.#wake();
      }, pause).unref();
    }
  }

  // ---- the end of a call ----

  #settle(call: Call): void {
    this.#open.delete(call);
    clearTimeout(call.alarm);
    if (call.span) call.span.open--;
    call.span = undefined;
  }

  #finish(call: Call): void {
    if (call.done) return;
    call.done = true;
    this.#settle(call);
    call.onDone();
  }

  /** Ends a call without an answer. */
  #fail(call: Call, text: string): void {
    if (call.done) return;
    const maybe = call.unknown || call.flies !== undefined;
    const outcome = maybe ? "the call may have been executed" : "the call was not executed";
    call.error = new Unanswered(`${text}; ${outcome}`, maybe, call.refusal && errorOf(call.refusal));
    this.#finish(call);
  }

  /** Ends a call for which no time is left. */
  #expire(call: Call): void {
    if (this.#awaitsToken && !call.flies) this.#fail(call, this.#keys.renewal?.why ?? "");
    else if (call.answered)
      this.#finish(call); // the node's last word stands
    else if (call.flies) this.#fail(call, `no answer from ${call.flies} within ${call.timeout / 1000} s`);
    else if (!this.#nodes.seed) this.#fail(call, this.whyNoNode());
    else if (call.unknown) this.#fail(call, "the connection was lost, and no time is left for another attempt");
    else this.#fail(call, `not sent within ${call.timeout / 1000} s: too many other calls were queued`);
  }

  /** Returns what is known of why there is no answer. */
  whyNoNode(): string {
    return `no node is reachable (${this.#nodes.why || this.#addresses})`;
  }
}

/** Takes the calls of the next request out of a queue. */
function takeNext(queue: Queue<Call>, most: number): Call[] {
  const calls: Call[] = [];
  let size = 0;
  for (let call = queue.peek(); call && calls.length < most; call = queue.peek()) {
    if (!call.done) {
      size += call.body.length;
      if (calls[0] && (size > SHARED_BYTES_MAX || !goTogether(calls[0], call))) break;
      calls.push(call);
    }
    queue.shift();
  }
  return calls;
}

/** Says whether calls may share a request: its user, its deadline, and its client's number. */
function goTogether(first: Call, call: Call): boolean {
  if (call.isPoll || first.isPoll || call.user !== first.user) return false;
  return call.timeout === first.timeout && call.span?.client === first.span?.client;
}
