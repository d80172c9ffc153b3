/** Serves the connection for tasks. The node enforces timeouts and decides on retries. */
import { Refused } from "../errors.ts";
import { exitAfterFlush } from "../worker/exit.ts";
import { whole } from "../worker/faults.ts";
import { framesOf } from "../worker/frames.ts";
import { takeConsole } from "../worker/logs.ts";
import type { Message, Run } from "../worker/protocol/messages.ts";
import { Questions } from "../worker/protocol/questions.ts";
import { type Channel, Session } from "../worker/protocol/session.ts";
import { Attempt, currentAttempt, type Runner } from "./attempt.ts";
import { describeTasks, type Tasks } from "./naming.ts";
import type { TaskDefinition } from "./task.ts";

const UNKNOWN: TaskDefinition = { name: undefined, options: {}, run: unknownTask };

let started = 0; // attempts in this process

export class TaskWorker extends Session implements Runner {
  /** Starts a process for attempts that have to run apart. `timeout` is the time for which it may be silent. */
  onSpare: (timeout: number) => void = () => {};
  /** Called before this process begins its first attempt. */
  onFirstAttempt: () => void = () => {};
  protected readonly attempts = new Map<number, Attempt>(); // includes aborted ones whose function still runs
  protected readonly questions = new Questions();
  readonly #tasks: Tasks;
  #queue: { message: string; elements: string[] }[] = [];
  #hasAskedToLeave = false;

  /** `about` describes the program in `hello`. */
  constructor(about: object, tasks: Tasks, node: Channel) {
    super({ ...about, finishes: true, overdue: true, tasks: describeTasks(tasks) }, node);
    this.#tasks = tasks;
  }

  override async run(): Promise<string | undefined> {
    const giveBack = takeConsole(currentAttempt, (attempt, level, text) => {
      if (attempt.isRunning) attempt.log(level, text);
      else process.stderr.write(`${text}\n`); // a shared socket or an interval may now work for other attempts
    });
    try {
      return await super.run();
    } finally {
      this.abortAll();
      giveBack();
    }
  }

  /** Aborts the attempts after the connection has closed. */
  abortAll(): void {
    for (const attempt of this.attempts.values()) attempt.end("the connection to the node has closed");
  }

  /** Whether some attempt has neither finished nor been aborted. */
  get isBusy(): boolean {
    return [...this.attempts.values()].some((attempt) => attempt.isRunning);
  }

  /**
   * Reports an uncaught exception or unhandled rejection. The attempts continue, and the node replaces the process if it can.
   * The error may be from any attempt that the process has run, so it fails one only if there has been no other.
   */
  uncaught(thrown: unknown, hasOtherWork: boolean): void {
    const attempt = currentAttempt();
    if (attempt?.isRunning && started === 1 && !hasOtherWork) {
      const outcome = `[${attempt.number},${attempt.blame(thrown)}]`;
      this.send("uncaught", outcome);
      attempt.end("the attempt has failed");
    } else {
      process.stderr.write(`uncaught error in a process that runs tasks; its attempts continue\n${whole(thrown)}\n`);
      this.flush();
      if (this.node.isOpen) this.node.send('{"uncaught":[]}');
    }
  }

  leave(): void {
    if (!this.#hasAskedToLeave) this.node.send('{"leave":[]}');
    this.#hasAskedToLeave = true;
  }

  protected override hear(message: Message): void {
    switch (message.type) {
      case "run":
        for (const order of message.runs) this.start(order, this.#tasks.get(order.name) ?? UNKNOWN);
        break;
      case "saved":
        for (const n of message.numbers) this.attempts.get(n)?.saved();
        break;
      case "overdue":
        for (const n of message.numbers) this.attempts.get(n)?.timedOut();
        break;
      case "cancel":
        for (const n of message.numbers) this.attempts.get(n)?.end("the attempt was cancelled, timed out or was lost");
        break;
      case "exit":
        this.exit(message.numbers);
        break;
      case "spare":
        this.onSpare(message.timeout);
        break;
      case "answer":
        this.questions.answer(message.answers, (...error) => this.refusal(...error));
        break;
      default:
        super.hear(message);
    }
  }

  /** Ends the process, as nothing else stops these aborted attempts. A dismissed worker is about to end anyway. */
  protected exit(numbers: number[]): void {
    if (this.isDismissed) return;
    const names = new Set(numbers.map((n) => this.attempts.get(n)?.name));
    process.stderr.write(
      `troupe: exiting, because an aborted task does not stop: ${[...names].join(", ")}; use t.signal\n`,
    );
    exitAfterFlush(1);
  }

  protected start(order: Run, task: TaskDefinition): void {
    const attempt = new Attempt(order, task, this);
    this.attempts.set(attempt.number, attempt);
    if (++started === 1) this.onFirstAttempt();
    void attempt.start();
  }

  flush(): void {
    const frames = this.#queue.flatMap(({ message, elements }) => framesOf(message, elements));
    this.#queue = [];
    if (!this.node.isOpen) return;
    if (frames.length > 0) this.node.send(...frames);
    if (this.isDismissed && !this.isBusy) this.node.end();
  }

  send(message: string, element: string): void {
    const last = this.#queue.at(-1);
    if (last?.message === message) last.elements.push(element);
    else this.#queue.push({ message, elements: [element] });
    this.flushSoon();
  }

  ask({ number, observation: { span } }: Attempt, call: string, timeout: number): Promise<unknown> {
    const context = span !== undefined ? `,null,"${span}"` : "";
    return this.questions.add(number, (n) => this.send("call", `[${n},${number},"${n}",${call},${timeout}${context}]`));
  }

  failed(attempt: Attempt, thrown: unknown): void {
    attempt.log("error", `${attempt.name} failed\n${whole(thrown)}`);
  }

  ended({ number }: Attempt, reason: () => Error): void {
    this.questions.drop(number, (_, reject) => reject(reason()));
  }

  finished({ number }: Attempt, outcome: string): void {
    if (this.attempts.delete(number)) this.send("finish", `[${number},${outcome}]`);
  }
}

function unknownTask(): never {
  throw new Refused("UNAVAILABLE", "this worker does not have the task");
}
