/** Runs a world's tasks in virtual time. Their frames share the connection for kinds (sdk/testkit/remote.h). */
import type { Cause } from "../causes.ts";
import type { Refused } from "../errors.ts";
import type { Attempt } from "../tasks/attempt.ts";
import { describeTasks } from "../tasks/naming.ts";
import type { TaskDefinition } from "../tasks/task.ts";
import { TaskWorker } from "../tasks/worker.ts";
import type { Message, Run } from "../worker/protocol/messages.ts";
import { type Channel, writeHello } from "../worker/protocol/session.ts";
import type { Clock } from "./clock.ts";
import type { Faults } from "./faults.ts";

export class WorldTasks extends TaskWorker {
  readonly #declared = new Map<string, TaskDefinition>();
  readonly #clock: Clock;
  readonly #faults: Faults;

  constructor(node: Channel, clock: Clock, faults: Faults) {
    super({}, new Map(), wrapped(node));
    this.#clock = clock;
    this.#faults = faults;
  }

  get areRunning(): boolean {
    return this.attempts.size > 0;
  }

  /** Declares a task, or replaces its function for later attempts. */
  declare(name: string, task: TaskDefinition): void {
    const hello = { finishes: true, overdue: true, tasks: describeTasks(new Map([[name, task]])) };
    if (!this.#declared.has(name)) this.node.send(writeHello(hello));
    this.#declared.set(name, task);
  }

  /** Handles the content of a `task` frame. */
  receive(messages: readonly Message[]): void {
    for (const message of messages) this.hear(message);
  }

  /** Aborts and forgets the attempts of a process that has ended in the world. */
  protected override exit(numbers: number[]): void {
    for (const n of numbers) {
      this.attempts.get(n)?.end("the attempt was cancelled, timed out or was lost");
      this.attempts.delete(n);
    }
  }

  protected override start(order: Run): void {
    this.#clock.within(order.number, () => super.start(order, this.#declared.get(order.name)!));
  }

  /** Reports a failed assertion to the test. Other errors are retried, as in production. */
  override failed({ entity, name }: Attempt, thrown: unknown): void {
    if (thrown instanceof Error && (thrown.name === "AssertionError" || "matcherResult" in thrown))
      this.#faults.add(`the task ${name} of ${entity}`, thrown.message, thrown);
  }

  protected override refusal(status: string, text: string, cause?: Cause): Refused {
    return this.#faults.refusal(status, text, cause);
  }
}

function wrapped(node: Channel): Channel {
  return {
    ended: node.ended,
    get isOpen() {
      return node.isOpen;
    },
    send: (...frames) => node.send(...frames.map((frame) => `{"task":${frame}}`)),
    hear: () => {},
    end: () => {},
  };
}
