/** Serves the tasks beside the kinds, for a worker whose files cannot be loaded twice; see `processes.ts`. */
import { connect, type Connection } from "../worker/protocol/connection.ts";
import type { Session } from "../worker/protocol/session.ts";
import type { TaskWorker } from "./worker.ts";

export class Companion {
  /** Why the connection for tasks has ended the current one for kinds. */
  failure: string | undefined;
  readonly #create: (node: Connection) => TaskWorker;
  readonly #workers = new Set<TaskWorker>(); // includes earlier ones that are finishing their attempts
  readonly #running = new Set<Promise<unknown>>();
  #kinds: Session | undefined;

  constructor(create: (node: Connection) => TaskWorker) {
    this.#create = create;
  }

  /** The newest worker that is still connected. */
  get worker(): TaskWorker | undefined {
    return [...this.#workers].at(-1);
  }

  /** Opens a connection for tasks. If it breaks, the kinds leave too, instead of continuing without tasks. */
  accompany(kinds: Session, address: string): void {
    this.#kinds = kinds;
    const running = this.#serve(kinds, address).finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** Asks for no more attempts. */
  leave(): void {
    this.#kinds = this.failure = undefined;
    this.worker?.leave();
  }

  /** Closes all connections at once. */
  halt(): void {
    this.#kinds = undefined;
    for (const worker of this.#workers) worker.halt();
  }

  /** Waits until all connections have ended. */
  async ended(): Promise<void> {
    await Promise.all(this.#running);
  }

  async #serve(kinds: Session, address: string): Promise<void> {
    let why: string | undefined;
    try {
      const node = await connect(address);
      if (this.#kinds !== kinds) {
        node.end();
        return;
      }
      const worker = this.#create(node);
      this.#workers.add(worker);
      why = await worker.run().finally(() => this.#workers.delete(worker));
      if (worker.isDismissed) return;
    } catch (error) {
      why = (error as Error).message;
    }
    if (this.#kinds !== kinds) return;
    this.failure = why;
    kinds.leave();
  }
}
