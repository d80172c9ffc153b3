/**
 * The worker: takes invocations from a node, and answers them. What arrives together is read, run and answered in one
 * go, with one write. Handlers that wait resume when they can; their answers leave together with others of the same turn
 * of the loop.
 */
import type { Connection } from "./protocol/connection.ts";
import { Invocations } from "./invocations.ts";
import { whole } from "./faults.ts";
import { framesOf, writeLine } from "./frames.ts";
import { describe } from "./hello.ts";
import type { Kind } from "./kind.ts";
import { currentTurn, type Level, originTurn, takeConsole, within } from "./logs.ts";
import type { Message } from "./protocol/messages.ts";
import { Questions } from "./protocol/questions.ts";
import { Session } from "./protocol/session.ts";
import type { Surroundings } from "./surroundings.ts";
import type { Turn } from "./turn.ts";
import { runInTime, Watchdog } from "./watchdog.ts";

const QUIET = 200; // ms without invocations, after which none is on its way any more

/** Empties a queue of questions, and returns their frames. */
function takeFrames(name: string, queue: Map<number, string>): string[] {
  const frames = framesOf(name, [...queue.values()]);
  queue.clear();
  return frames;
}

/** Serves the connection for kinds. */
export class Worker extends Session implements Surroundings {
  protected readonly invocations: Invocations;
  protected readonly questions = new Questions();
  readonly #watchdog: Watchdog;
  readonly #calls = new Map<number, string>(); // questions that leave with the next flush
  readonly #reads = new Map<number, string>(); // reads of entries that leave with the next flush
  #answers: string[] = []; // to invocations; they leave then, too
  #heard = 0; // when the last message came, or `leave` was sent
  #isBusy = false; // as the node has been told: a handler holds up all others
  #started = 0; // the number of the latest invocation that has come up
  #declines = 0; // `decline` messages that the node has not confirmed
  #declinedAfter = 0; // invocations with higher numbers do not start while a decline is unconfirmed

  /** Serves these kinds. `about` is what `hello` says of the program. */
  constructor(about: object, kinds: ReadonlyMap<string, Kind>, node: Connection) {
    super({ ...about, room: true, kinds: [...kinds.values()].map(describe) }, node);
    this.#watchdog = new Watchdog(kinds);
    this.invocations = new Invocations(kinds, this);
  }

  override async run(): Promise<string | undefined> {
    const giveBack = takeConsole(originTurn, (turn, level, text) => {
      if (turn === currentTurn()) this.log(turn, level, text);
      else this.node.send(`{"log":[[0,"${level}",${writeLine(text)}]]}`);
    });
    const watchNoMore = this.startWatchdog();
    try {
      return await super.run();
    } finally {
      watchNoMore();
      giveBack();
    }
  }

  /** Starts watching for handlers that block the thread. Returns a function that stops it. */
  protected startWatchdog(): () => void {
    return this.#watchdog.watch(this);
  }

  leave(): void {
    if (!this.node.isOpen) return;
    this.node.send('{"leave":[]}');
    this.#heard = performance.now(); // the node sends invocations until it has read `leave`
    const look = setInterval(() => {
      if (this.invocations.waiting.size > 0 || performance.now() - this.#heard < QUIET) return;
      clearInterval(look);
      this.#send(); // the last answer may just have come
      this.node.end();
    }, QUIET / 10);
  }

  // ---- messages ----

  protected override take(frames: string[]): void {
    this.#heard = performance.now();
    super.take(frames);
  }

  protected override hear(message: Message): void {
    switch (message.type) {
      case "do":
        if (!this.node.isOpen) break; // the node gives unanswered invocations to another worker
        for (const invocation of message.invocations) {
          this.#started = invocation.number; // before the check, because `attend` can run between any two statements
          if (this.#declines > 0 && invocation.number > this.#declinedAfter) break;
          this.#watchdog.enter(invocation);
          const answer = this.invocations.run(invocation, this.#answerLater);
          if (answer !== undefined) this.answer(invocation.number, answer);
        }
        this.#watchdog.leave();
        break;
      case "declined":
        this.#declines--;
        break;
      case "answer":
        this.questions.answer(message.answers, (...error) => this.refusal(...error));
        break;
      case "cancel":
        for (const invocation of message.numbers) {
          this.invocations.cancel(invocation);
          this.#dropQuestions(invocation);
        }
        break;
      default:
        super.hear(message);
    }
  }

  /** Has the answer to an invocation sent, with the next flush. */
  protected answer(invocation: number, answer: string): void {
    this.#answers.push(answer);
    if (this.questions.size > 0) this.#dropQuestions(invocation);
  }

  readonly #answerLater = (invocation: number, answer: string): void => {
    this.answer(invocation, answer);
    this.flushSoon();
  };

  flush(): void {
    this.#send();
    if (this.isDismissed && this.invocations.waiting.size === 0) this.node.end();
  }

  /** Sends what has gathered: in one frame each, if there is room. */
  #send(): void {
    const messages = framesOf("done", this.#answers);
    if (this.#calls.size > 0) messages.unshift(...takeFrames("call", this.#calls));
    if (this.#reads.size > 0) messages.unshift(...takeFrames("read", this.#reads));
    this.#answers = [];
    if (messages.length > 0) this.node.send(...messages);
  }

  /** Forgets what an invocation has asked, as nobody waits for the answers any more. */
  #dropQuestions(invocation: number): void {
    this.questions.drop(invocation, (n) => this.#calls.delete(n) || this.#reads.delete(n));
  }

  // ---- what the watchdog needs ----

  get current(): Turn | undefined {
    return originTurn();
  }

  attend(): void {
    const invocation = this.current?.invocation;
    this.#isBusy = invocation !== undefined;
    this.node.send(invocation === undefined ? '{"pong":[]}' : `{"busy":[${invocation}]}`); // before answers, which bring more
    this.#send();
    if (!this.features.has("decline")) return;
    if (this.#declines++ === 0) this.#declinedAfter = this.#started;
    this.node.send(`{"decline":[${this.#declinedAfter}]}`);
  }

  free(): void {
    if (this.#isBusy) this.node.send('{"busy":[]}');
    this.#isBusy = false;
  }

  late(turn: Turn | undefined, stack: string): void {
    const text = `${turn?.title ?? "the program"} does not return\n${stack}`;
    if (turn === undefined) process.stderr.write(`${text}\n`);
    else this.log(turn, "error", text);
  }

  // ---- what turns need ----

  ask(turn: Turn, to: string, method: string, request: string, timeout: number): Promise<unknown> {
    const key = `${turn.call.random}.${turn.questions}`; // the same if this handler runs again
    const place = turn.place();
    const { span } = turn.observation;
    let context = span !== undefined ? `,${place ?? null},"${span}"` : place === undefined ? "" : `,${place}`;
    if (turn.passedRoles !== "") context += `${span === undefined ? ",null" : ""},${turn.passedRoles}`;
    this.flushSoon();
    return this.questions.add(turn.invocation, (n) =>
      this.#calls.set(n, `[${n},${turn.invocation},"${key}",${to},"${method}",${request},${timeout}${context}]`),
    );
  }

  read(turn: Turn, query: string): Promise<unknown> {
    this.flushSoon();
    return this.questions.add(turn.invocation, (n) => this.#reads.set(n, `[${n},${turn.invocation},${query}]`));
  }

  within<T>(turn: Turn, run: () => T): T {
    return within(turn, run);
  }

  after(ms: number, run: () => void): () => void {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  }

  inTime<T>(run: () => T, ms: number, late: () => T): T {
    return runInTime(run, ms, late);
  }

  failed(turn: Turn, thrown: unknown): void {
    this.log(turn, "error", `${turn.title} failed\n${whole(thrown)}`);
  }

  log(turn: Turn, level: Level, text: string): void {
    this.node.send(`{"log":[[${turn.invocation},${turn.observation.writeLog(level, text)}]]}`);
  }
}
