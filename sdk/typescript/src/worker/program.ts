/** A worker process with loaded kinds and tasks: its connections, its reloads and its end. */
import { setTimeout as sleep } from "node:timers/promises";
import { currentAttempt } from "../tasks/attempt.ts";
import type { Spares } from "../tasks/spares.ts";
import { TaskWorker } from "../tasks/worker.ts";
import { connect, type Connection } from "./protocol/connection.ts";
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

/** Connects, and works, once or again and again. */
export class Program {
  /** The classes that serve connections. */
  classes = { Worker, TaskWorker };
  /** False if the node starts another process for the tasks. */
  runsTasks = true;
  readonly #about: { program: string; code: string; reloads: true; replaces: string | undefined };
  readonly #application: Application;
  readonly #sources: Sources;
  readonly #succession: Succession;
  readonly #spares: Spares;
  readonly #runningSpares = new Set<Promise<unknown>>();
  readonly #taskWorkers = new Set<TaskWorker>(); // includes earlier ones that are finishing their attempts
  #worker: Session | undefined; // serves the kinds, or the tasks if there are no kinds
  #companion: TaskWorker | undefined; // serves the tasks next to the kinds
  readonly #companions = new Set<Promise<unknown>>(); // includes earlier ones that are finishing their attempts
  #leaves = false;
  #reloads = false;
  #isReplaced = false;

  constructor(files: string[], application: Application, sources: Sources, succession: Succession, spares: Spares) {
    this.#about = { program: files.join(" "), code: sources.record(), reloads: true, replaces: succession.replaces };
    this.#application = application;
    this.#sources = sources;
    this.#succession = succession;
    this.#spares = spares;
  }

  /** Serves until the process has to end. Returns its exit code, or throws a Mistake. */
  async run(address: string, reconnect: boolean): Promise<number> {
    this.#succession.onStop(() => {
      if (this.#worker === undefined && this.#companions.size === 0) process.exit(0);
      this.#leave();
    });
    // A wrapper such as npm forwards the signal that the whole process group has already got.
    if (this.runsTasks && this.#application.tasks.size > 0) process.on("SIGTERM", () => {});
    this.#spares.beat();
    let code = 0;
    if (reconnect) await this.#workOn(address);
    else if (!(await this.#work(address))) code = 1;
    await Promise.all(this.#companions);
    await Promise.all(this.#runningSpares);
    return this.#isReplaced ? this.#succession.finish() : code;
  }

  /** Handles an uncaught error that concerns tasks. Returns false if the process has no reason to outlive the error. */
  survives(error: unknown): boolean {
    const attempt = currentAttempt();
    if (attempt?.isRunning === false && (error as Error | undefined)?.name === "AbortError") return true;
    const hasKinds = this.#application.kinds.size > 0;
    const workers = [...this.#taskWorkers];
    const isHandled = process.listenerCount("uncaughtException") > 1; // by the application
    if (attempt === undefined && (hasKinds || isHandled || !workers.some((worker) => worker.isBusy))) return false;
    if (workers.length === 0) say(`uncaught error after the attempts have ended\n${whole(error)}`);
    workers.at(-1)?.uncaught(error, hasKinds);
    return true;
  }

  /** Returns a worker for a connection for tasks. */
  #serveTasks(about: object, node: Connection): TaskWorker {
    const role = this.#spares.isSpare ? { spare: true } : { spares: true };
    const worker = new this.classes.TaskWorker({ ...about, ...role }, this.#application.tasks, node);
    worker.onSpare = (timeout) => {
      const spare = this.#spares.run(timeout).then((why) => {
        this.#runningSpares.delete(spare);
        if (why !== undefined) say(`cannot start a spare task process: ${why}`);
      });
      this.#runningSpares.add(spare);
    };
    this.#taskWorkers.add(worker);
    void node.ended.then(() => this.#taskWorkers.delete(worker));
    return worker;
  }

  /** Finishes the current work. Without a successor, the kinds stay until the attempts end, which may need them. */
  #leave(): void {
    if (this.#leaves) return;
    this.#leaves = true;
    this.#companion?.leave();
    void Promise.all(this.#isReplaced ? [] : [...this.#companions]).then(() => this.#worker?.leave());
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
      this.#leave(); // first, so that a task started after the reload cannot get the old code
    }
    node.send(`{"reloaded":[${why === undefined ? "" : writeLine(why.replace(/\s*\n\s*/g, " "))}]}`);
  }

  /** Prints why a connection has failed. A successor on trial does not try again. */
  #fail(why: string): false {
    if (this.#succession.isOnTrial) throw new Mistake(why);
    say(why);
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
        ? this.#serveTasks(this.#about, node)
        : new this.classes.Worker({ ...this.#about, has_tasks: tasks.size > 0 || undefined }, kinds, node));
    let whyNoTasks: string | undefined;
    worker.onReload = (timeout) => void this.#reload(node, timeout);
    worker.onWelcome = () => {
      if (worker.features.has("stale")) void this.#watch(worker, node);
      if (!this.runsTasks || kinds.size === 0 || tasks.size === 0) return this.#succession.report();
      const companion = this.#accompany(worker, address).then((why) => {
        this.#companions.delete(companion);
        whyNoTasks = why;
      });
      this.#companions.add(companion);
    };
    const why = (await worker.run()) ?? whyNoTasks;
    this.#companion?.leave();
    this.#worker = this.#companion = undefined;
    return why === undefined || this.#fail(`the node at ${address} closed the connection: ${why}`);
  }

  /** Serves the tasks on a second connection. If that breaks, ends the first one too, and returns the error, if any. */
  async #accompany(worker: Session, address: string): Promise<string | undefined> {
    const isWanted = () => this.#worker === worker && !this.#leaves;
    let why: string | undefined;
    try {
      const node = await connect(address);
      if (!isWanted()) {
        node.end();
        return undefined;
      }
      const { program, code } = this.#about;
      const companion = (this.#companion = this.#serveTasks({ program, code }, node));
      companion.onWelcome = () => this.#succession.report();
      why = await companion.run();
      if (companion.isDismissed) return undefined;
    } catch (error) {
      why = (error as Error).message;
    }
    if (isWanted()) worker.leave();
    return why;
  }

  /** Connects again whenever the connection ends, with growing pauses. */
  async #workOn(address: string): Promise<void> {
    let pause = PAUSE_MIN;
    while (!this.#leaves) {
      const began = performance.now();
      await this.#work(address);
      if (performance.now() - began > PAUSE_MAX) pause = PAUSE_MIN;
      if (!this.#leaves) await sleep(pause);
      pause = Math.min(2 * pause, PAUSE_MAX);
    }
  }
}
