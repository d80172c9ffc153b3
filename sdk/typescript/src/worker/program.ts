/** A worker process with loaded kinds and tasks: its connection, its reloads and its end. */
import { setTimeout as sleep } from "node:timers/promises";
import { currentAttempt } from "../tasks/attempt.ts";
import { Companion } from "../tasks/companion.ts";
import type { Parent } from "../tasks/parent.ts";
import type { TaskProcesses } from "../tasks/processes.ts";
import { TaskWorker } from "../tasks/worker.ts";
import { connect, type Connection } from "./protocol/connection.ts";
import { exitAfterFlush, flushReports } from "./exit.ts";
import { Mistake, whole } from "./faults.ts";
import { writeLine } from "./frames.ts";
import type { Application } from "./loading.ts";
import type { Session } from "./protocol/session.ts";
import type { Sources } from "./sources.ts";
import type { Succession } from "./succession.ts";
import { Worker } from "./worker.ts";

const PAUSE_MIN = 100; // ms, between attempts to connect
const PAUSE_MAX = 10_000;
const STALE_PAUSE = 2000; // ms, between two looks at the source files

/** Prints a message of the worker itself. */
export function say(text: string): void {
  process.stderr.write(`troupe: ${text}\n`);
}

/** The other processes of a worker. */
export interface Relatives {
  succession: Succession;
  /** The worker that has started this process to run its tasks. */
  parent: Parent | undefined;
  children: TaskProcesses;
}

/** Connects, and works, once or again and again. */
export class Program {
  /** The classes that serve connections. */
  classes = { Worker, TaskWorker };
  /** False if the node or the operator starts the process for the tasks. */
  runsTasks = true;
  readonly #about: { program: string; code: string; reloads?: true; replaces?: string | undefined };
  readonly #application: Application;
  readonly #sources: Sources;
  readonly #succession: Succession;
  readonly #parent: Parent | undefined;
  readonly #children: TaskProcesses;
  readonly #leaving = new AbortController();
  #worker: Session | undefined; // serves the kinds, or the tasks if there are no kinds
  #companion: Companion | undefined; // serves the tasks beside the kinds, if the task process is unfit
  #welcomed: { worker: Session; address: string } | undefined;
  #hasResigned = false;
  #reloads = false;
  #isReplaced = false;

  constructor(
    files: string[],
    application: Application,
    sources: Sources,
    { succession, parent, children }: Relatives,
  ) {
    const reloading = parent === undefined ? ({ reloads: true, replaces: succession.replaces } as const) : {};
    this.#about = { program: files.join(" "), code: sources.record(), ...reloading };
    this.#application = application;
    this.#sources = sources;
    this.#succession = succession;
    this.#parent = parent;
    this.#children = children;
  }

  get #leaves(): boolean {
    return this.#leaving.signal.aborted;
  }

  get #hasTaskProcess(): boolean {
    return this.runsTasks && this.#application.kinds.size > 0 && this.#application.tasks.size > 0;
  }

  /** Serves until the process has to end. Returns its exit code, or throws a Mistake. */
  async run(address: string, reconnect: boolean): Promise<number> {
    this.#refuseUndeployed();
    this.#children.noteLoaded();
    const stop = () => {
      if (this.#worker === undefined && !this.#children.areRunning && !this.#companion?.worker) exitAfterFlush(0);
      void this.#leave();
    };
    this.#succession.onStop(stop);
    // A wrapper such as npm forwards the signal that the whole process group has already got.
    if (this.runsTasks && this.#application.tasks.size > 0) process.on("SIGTERM", () => {});
    this.#parent?.follow(stop, this.#sources.digests);
    if (this.#hasTaskProcess) await this.#startTaskProcess();
    let code = 0;
    if (reconnect) await this.#workOn(address);
    else if (!this.#leaves && !(await this.#work(address))) code = 1;
    await this.#children.leave();
    await this.#children.ended();
    await this.#companion?.ended();
    await flushReports();
    if (this.#hasResigned) return 1;
    return this.#isReplaced ? this.#succession.finish() : code;
  }

  /** Handles an uncaught error that concerns tasks. Returns false if the process has no reason to outlive the error. */
  survives(error: unknown): boolean {
    const attempt = currentAttempt();
    if (attempt?.isRunning === false && (error as Error | undefined)?.name === "AbortError") return true;
    const worker = this.#worker instanceof TaskWorker ? this.#worker : this.#companion?.worker;
    const hasKinds = this.#application.kinds.size > 0;
    const isHandled = process.listenerCount("uncaughtException") > 1; // by the application
    if (attempt === undefined && (hasKinds || isHandled || !worker?.isBusy)) return false;
    if (worker === undefined) say(`uncaught error after the attempts have ended\n${whole(error)}`);
    worker?.uncaught(error, hasKinds);
    return true;
  }

  /**
   * After a fatal error, has a connected task process leave the node and then exit, so that an attempt on its way is not lost.
   * Returns false in any other process.
   */
  resign(): boolean {
    if (this.#parent?.isSpare !== false || this.#worker === undefined) return false;
    this.#hasResigned = true;
    void this.#leave();
    return true;
  }

  /** After a fatal error, keeps the process from serving while it exports its last spans. */
  halt(): void {
    this.#hasResigned = true;
    this.#leaving.abort();
    this.#worker?.halt();
    this.#companion?.halt();
  }

  /** Throws a Mistake if this process has loaded other files than the worker that has started it. */
  #refuseUndeployed(): void {
    const other = this.#parent?.deployed && this.#sources.findChanged(this.#parent.deployed);
    if (other !== undefined)
      throw new Mistake(
        `${other} differs from the deployed code, so this process runs no tasks: run \`troupe reload\`, or restore the file`,
      );
  }

  /** Loads the tasks before the kinds connect, so that new methods do not start the tasks of a predecessor. */
  async #startTaskProcess(): Promise<void> {
    this.#children.onConnect = (why) => this.#succession.report(why);
    this.#children.onUnfit = () => {
      const { program, code } = this.#about; // without spares, which would fail too
      this.#companion = new Companion((node) => {
        const worker = new this.classes.TaskWorker({ program, code }, this.#application.tasks, node);
        worker.layers = this.#application.layers;
        worker.onWelcome = () => this.#succession.report();
        return worker;
      });
      this.#offerTasks();
    };
    await this.#children.start();
  }

  /** Has the tasks connect, if the node has welcomed the kinds. */
  #offerTasks(): void {
    if (this.#welcomed === undefined || this.#leaves) return;
    if (this.#companion) this.#companion.accompany(this.#welcomed.worker, this.#welcomed.address);
    else this.#children.setServing(true);
  }

  /** Returns a worker for a connection for tasks. */
  #serveTasks(node: Connection): TaskWorker {
    const parent = this.#parent;
    const role = parent?.isSpare ? { spare: true } : { spares: true, supervised: parent && true };
    const about = { ...this.#about, ...role, changed_ms: this.#sources.changedMs };
    const worker = new this.classes.TaskWorker(about, this.#application.tasks, node);
    worker.onSpare = (timeout) =>
      parent ? parent.tell({ troupe: "spare", timeout }) : this.#children.startSpare(timeout);
    worker.onFirstAttempt = () => {
      if (!this.#hasResigned) parent?.tell({ troupe: "working" });
    };
    return worker;
  }

  /**
   * Finishes the current work, and resolves when no more attempts are accepted. Without a successor, the kinds stay until the
   * attempts end, which may need them.
   */
  async #leave(): Promise<void> {
    if (this.#leaves) return;
    this.#leaving.abort();
    this.#companion?.leave();
    if (this.#hasTaskProcess) await this.#children.leave();
    if (this.#hasTaskProcess && !this.#isReplaced)
      await Promise.all([this.#children.ended(), this.#companion?.ended()]);
    this.#worker?.leave();
  }

  /** Tells the node whenever the code on disk begins or ceases to differ. */
  async #watch(worker: Session, node: Connection): Promise<void> {
    let told = false;
    while (this.#worker === worker) {
      const stale = await this.#sources.areStale();
      if (stale !== told) node.send(`{"stale":[${stale}]}`);
      told = stale;
      await sleep(STALE_PAUSE);
    }
  }

  async #reload(node: Connection, timeout: number): Promise<void> {
    let why: string | undefined = "the worker is stopping or already reloading";
    if (!this.#leaves && !this.#reloads) {
      this.#reloads = true;
      why = await this.#succession.startSuccessor(this.#about.code, timeout);
      this.#reloads = false;
    }
    if (why === undefined) {
      this.#isReplaced = true;
      await this.#leave(); // first, so that a task started after the reload cannot get the old code
    }
    node.send(`{"reloaded":[${why === undefined ? "" : writeLine(why.replace(/\s*\n\s*/g, " "))}]}`);
  }

  /** Prints why a connection has failed. A successor on trial does not try again. */
  #fail(why: string): false {
    if (this.#succession.isOnTrial) throw new Mistake(why);
    say(why);
    this.#parent?.tell({ troupe: "failed", why });
    return false;
  }

  /** Serves a node until the connection ends. Returns whether that was as it should be. */
  async #work(address: string): Promise<boolean> {
    let node: Connection;
    try {
      node = await connect(address);
    } catch (error) {
      return this.#fail(`cannot connect to the node at ${address}: ${(error as Error).message}`);
    }
    if (this.#leaves) {
      node.end();
      return true;
    }
    const { kinds, tasks } = this.#application;
    const worker = (this.#worker =
      kinds.size === 0
        ? this.#serveTasks(node)
        : new this.classes.Worker(
            {
              ...this.#about,
              packages: this.#sources.packages,
              changed_ms: this.#sources.changedMs,
              has_tasks: tasks.size > 0 || undefined,
            },
            kinds,
            node,
          ));
    worker.layers = this.#application.layers;
    worker.onReload = (timeout) => void this.#reload(node, timeout);
    worker.onWelcome = (timeout) => {
      if (this.#parent === undefined && worker.features.has("stale")) void this.#watch(worker, node);
      const isInspected = this.classes.TaskWorker !== TaskWorker;
      this.#parent?.tell({ troupe: "welcome", timeout: isInspected ? undefined : timeout });
      this.#welcomed = { worker, address };
      if (this.#hasTaskProcess) this.#offerTasks();
      else this.#succession.report();
    };
    const why = (await worker.run()) ?? this.#companion?.failure;
    this.#companion?.leave();
    this.#children.setServing(false);
    this.#worker = this.#welcomed = undefined;
    return why === undefined || this.#fail(`the node at ${address} closed the connection: ${why}`);
  }

  /** Connects again whenever the connection ends, with growing pauses. */
  async #workOn(address: string): Promise<void> {
    let pause = PAUSE_MIN;
    while (!this.#leaves) {
      const began = performance.now();
      await this.#parent?.awaitTurn();
      await this.#work(address);
      if (performance.now() - began > PAUSE_MAX) pause = PAUSE_MIN;
      await sleep(pause, undefined, { signal: this.#leaving.signal }).catch(() => {});
      pause = Math.min(2 * pause, PAUSE_MAX);
    }
  }
}
