/** Runs the handlers of a world's entities, in the test's own process: breakpoints and mocks work in them. */
import type { Cause } from "../causes.ts";
import type { Refused } from "../errors.ts";
import type { Connection } from "../worker/protocol/connection.ts";
import { oneLine } from "../worker/faults.ts";
import type { Kind } from "../worker/kind.ts";
import { running } from "../worker/logs.ts";
import type { Message } from "../worker/protocol/messages.ts";
import type { Turn } from "../worker/turn.ts";
import { Worker } from "../worker/worker.ts";
import { Clock, sleep } from "./clock.ts";
import type { Faults } from "./faults.ts";
import { WorldTasks } from "./tasks.ts";

/** Messages upon which the world waits until its worker has done all that it can. */
const EXPECTS_ANSWER = new Set(["do", "answer", "cancel", "wake", "task"]);
const PATIENCE = 500; // ms for which files and sockets are waited for, if there is a timer as well

/** A worker in the time of a world. */
export class Hand extends Worker {
  readonly tasks: WorldTasks;
  readonly #clock = new Clock();
  readonly #faults: Faults;
  readonly #others: (message: Message) => void;
  #owes = false; // whether the world waits for this worker
  #settles = false;

  /** `others` hears what the world has to say to the test. */
  constructor(kinds: ReadonlyMap<string, Kind>, node: Connection, faults: Faults, others: (message: Message) => void) {
    super({}, kinds, node);
    this.#faults = faults;
    this.tasks = new WorldTasks(node, this.#clock, faults);
    this.#others = others;
    node.hear((frames) => this.take(frames));
    this.greet();
  }

  /** Whether who asks this is a handler. */
  get isAtWork(): boolean {
    return running.turn !== undefined || this.#clock.isHere;
  }

  protected override hear(message: Message): void {
    if (EXPECTS_ANSWER.has(message.type)) this.#owes = true;
    if (message.type === "do") this.#clock.goOn(Math.max(...message.invocations.map(({ calls }) => calls[0]!.now)));
    if (message.type === "wake") this.#clock.goOn(message.now);
    if (message.type === "task") this.tasks.receive(message.messages);
    super.hear(message);
    this.#others(message);
  }

  protected override take(frames: string[]): void {
    super.take(frames);
    if (this.#owes && !this.#settles) void this.#settle();
  }

  get #hasOpenWork(): boolean {
    return this.invocations.waiting.size > 0 || this.tasks.areRunning;
  }

  /** Tells the world when all handlers and tasks wait, and for how long at most, so that its time can advance. */
  async #settle(): Promise<void> {
    this.#settles = true;
    const began = performance.now();
    while (this.#owes && this.#hasOpenWork) {
      for (let i = 0; i < 3; i++) await new Promise((resolve) => setImmediate(resolve)); // lets go on whatever can
      if (!this.#owes || !this.#hasOpenWork) break;
      const isLate = performance.now() - began > PATIENCE;
      if (
        [...this.invocations.waiting.keys()].every(
          (invocation) => this.#clock.awaits(invocation) || this.questions.has(invocation),
        ) &&
        (isLate || !hasWork())
      ) {
        this.#owes = false;
        this.flush();
        this.tasks.flush();
        this.node.send(`{"idle":[${this.#clock.next ?? ""}]}`);
      } else {
        await sleep(1);
      }
    }
    this.#owes = false;
    this.#settles = false;
  }

  /** Tells of messages to kinds that the world does not have: nobody would hear of them. */
  protected override answer(invocation: number, answer: string): void {
    for (const [, kind] of answer.matchAll(/\["(?:send|cast|also)","(\w+)",/g)) {
      if (!this.invocations.kinds.has(kind!))
        this.#faults.add("a message", `this world has no kind ${kind}: pass its class to World`, undefined);
    }
    super.answer(invocation, answer);
  }

  // ---- what turns need, in the world's time ----

  override within<T>(turn: Turn, run: () => T): T {
    return this.#clock.within(turn.invocation, () => super.within(turn, run));
  }

  override after(ms: number, run: () => void): () => void {
    const timer = this.#clock.after(ms, run);
    return () => this.#clock.cancel(timer);
  }

  /** Gives handlers all the time that they want: they may be at a breakpoint. */
  override inTime<T>(run: () => T): T {
    return run();
  }

  /** Keeps a fault for the test, which shows it. */
  override failed(turn: Turn, thrown: unknown): void {
    const method = turn.isInView ? "view" : turn.call.name || turn.call.type;
    this.#faults.add(`${turn.kind.name}/${turn.id} ${method}`, oneLine(thrown, turn.about), thrown);
  }

  protected override refusal(status: string, text: string, cause?: Cause): Refused {
    return this.#faults.refusal(status, text, cause);
  }
}

/** Returns whether this process reads files, or speaks with others by TCP. */
function hasWork(): boolean {
  return process.getActiveResourcesInfo().some((name) => /^(?:FSReq|GetAddrInfo|TCP(?!Server)|TLS|HTTP)/.test(name));
}
