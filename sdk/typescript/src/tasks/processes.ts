/**
 * Runs the tasks of a worker that the node did not start (docs/reference/worker-protocol.md#task-processes). The task process
 * and the spares run this process's command with the role `tasks`.
 *
 * The task process connects while its parent is connected, and outlives the connection, so that it keeps its code. The node
 * cannot kill a process whose event loop is blocked, so each sends heartbeats to its parent, which can.
 *
 * The files on disk may have changed without a reload. So each process gets the digests of the deployed files, and exits if
 * it has loaded others. The first task process adds its own, because an application may import more for its tasks.
 *
 * Files that open a port, for example, cannot be loaded twice. If the task process fails before one has ever worked, the
 * worker runs the tasks itself. A failure at the start can be chance, so it gets a second try.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import type { Sources } from "../worker/sources.ts";
import { DEPLOYED, HEARTBEAT, type Order, PARENT, type Report, SPARE } from "./parent.ts";

const PAUSE_MIN = 100; // ms, between two starts of the task process
const PAUSE_MAX = 10_000;
const SILENCE_MARGIN = 1000; // ms beyond the node's timeout
const LEAVING_MAX = 2000; // ms for a task process to confirm that it leaves
const SETTLING = 500; // ms after loading, in which the first task process gets no attempt to lose
const LOADING_MAX = 20_000; // ms for a task process or spare to load, plus five times what its parent took
const TIMER_MAX = 2 ** 31 - 1;
const STEADY = 10_000; // ms after loading, from which a task process counts as working
const SHARING =
  "so this worker runs its tasks in the process of its methods. A task that blocks or crashes now stops the methods and " +
  "the other tasks too. To avoid that, skip code that can run only once, such as opening a port, when the variable " +
  'TROUPE_WORKER_ROLE is "tasks"';

function ignore(): void {}

/** A process that runs tasks. */
class Child {
  /** Resolves when the process has ended, with a description of how. */
  readonly ended: Promise<string>;
  /** The time for which the process may be silent after its first heartbeat, in ms. */
  timeout = Infinity;
  /** The time after which the process was killed because it had not loaded the files, in ms. */
  stuckAfter: number | undefined;
  readonly process: ChildProcess;
  #loadedAt: number | undefined;
  #hasHadAttempt = false;

  /** `limit` is the time for loading the files, in ms. */
  constructor(child: ChildProcess, limit: number) {
    this.process = child;
    const loading = setTimeout(
      () => {
        this.stuckAfter = limit;
        child.kill("SIGKILL");
      },
      Math.min(limit, TIMER_MAX),
    );
    let missed: number | undefined; // counted, so that a pause of this process is not held against the child
    const timer = setInterval(() => {
      if (missed !== undefined && ++missed * HEARTBEAT > this.timeout) child.kill("SIGKILL");
    }, HEARTBEAT);
    this.on("alive", () => {
      missed = 0;
      clearTimeout(loading);
      this.#loadedAt ??= performance.now();
    });
    this.on("working", () => (this.#hasHadAttempt = true));
    this.ended = new Promise<string>((resolve) => {
      child.on("error", (error) => resolve(`could not start (${error.message})`));
      child.on("exit", (code, signal) => {
        const isBlocked = (missed ?? 0) * HEARTBEAT > this.timeout;
        if (this.stuckAfter) resolve(`exceeded --task-load-timeout (${Math.round(this.stuckAfter / 1000)} s)`);
        else resolve(isBlocked ? "was killed, because a task blocked it" : `ended with status ${signal ?? code}`);
      });
    }).finally(() => {
      clearInterval(timer);
      clearTimeout(loading);
      try {
        process.kill(-child.pid!, "SIGKILL"); // the programs that its tasks have started
      } catch {
        // There are none.
      }
    });
  }

  get hasLoaded(): boolean {
    return this.#loadedAt !== undefined;
  }

  /** Whether the process has been given an attempt, or has lived for a while. */
  get hasWorked(): boolean {
    return this.#hasHadAttempt || performance.now() - (this.#loadedAt ?? Infinity) > STEADY;
  }

  on<T extends Report["troupe"]>(name: T, hear: (report: Report & { troupe: T }) => void): void {
    this.process.on("message", (report: Report | null) => {
      if (report?.troupe === name) hear(report as Report & { troupe: T });
    });
  }

  /** Waits for a report. Returns how the process has ended, if it ends first. */
  expect(name: Report["troupe"]): Promise<string | undefined> {
    return Promise.race([this.ended, new Promise<undefined>((resolve) => this.on(name, () => resolve(undefined)))]);
  }

  /** Waits until the process has loaded the files and settled. Returns how it has ended, if it ends first. */
  async settle(): Promise<string | undefined> {
    await this.expect("alive");
    return Promise.race([this.ended, sleep(SETTLING, undefined)]);
  }

  order(troupe: Order["troupe"]): void {
    if (this.process.connected) this.process.send({ troupe } satisfies Order, ignore);
  }
}

export class TaskProcesses {
  /** Gets the result of each of the task process's attempts to connect: why it has failed, if so. */
  onConnect: (why?: string) => void = ignore;
  /** Called if the tasks cannot have a process of their own. */
  onUnfit: () => void = ignore;
  readonly #arguments = [...process.execArgv, ...process.argv.slice(1)];
  readonly #cwd = process.cwd();
  readonly #env = { ...process.env, TROUPE_WORKER_ROLE: "tasks" };
  readonly #beganAt = performance.now();
  readonly #say: (text: string) => void;
  readonly #sources: Sources;
  #loadTimeout: number | undefined;
  #deployed: string[] | undefined; // absent until a task process has loaded the files
  #judging: Promise<void> | undefined; // of the files that the first task process has loaded
  readonly #children = new Set<Child>();
  #regular: Child | undefined; // the newest task process
  #order: Order["troupe"] = "wait";

  /** Notes how this process was started. Call this before the application can change that. `loadTimeout` is in ms. */
  constructor(say: (text: string) => void, sources: Sources, loadTimeout?: number) {
    this.#sources = sources;
    this.#loadTimeout = loadTimeout;
    this.#say = say;
  }

  get areRunning(): boolean {
    return this.#children.size > 0;
  }

  /** Notes that this process has loaded the application. */
  noteLoaded(): void {
    this.#loadTimeout ??= LOADING_MAX + 5 * (performance.now() - this.#beganAt);
  }

  /** Starts the task process, and waits until it has loaded the application and settled, or is unfit. */
  async start(): Promise<void> {
    const first = this.#startRegular();
    let how = await first.settle();
    if (how !== undefined && !first.stuckAfter && this.#order !== "leave") {
      this.#say(`the process for tasks ${how}; starting another`);
      how = await this.#startRegular().settle();
    }
    await this.#judging;
    const kept = this.#keep();
    if (how !== undefined) await Promise.race([kept, sleep(SETTLING)]);
  }

  /** Tells the task process whether it should be connected. */
  setServing(serves: boolean): void {
    if (this.#order === "leave") return;
    this.#order = serves ? "serve" : "wait";
    this.#regular?.order(this.#order);
  }

  /** Has the task process finish its attempts and exit. Resolves when it has told the node, unless it is blocked. */
  async leave(): Promise<void> {
    this.#order = "leave";
    this.#regular?.order("leave");
    await Promise.race([this.#regular?.expect("leaving"), sleep(LEAVING_MAX)]);
  }

  /** Waits until all processes have ended. */
  async ended(): Promise<void> {
    for (const child of this.#children) await child.ended;
  }

  /** Starts a spare. If this process runs tasks itself, the spare outlives it: another task's crash must not end its attempts. */
  startSpare(timeout: number): void {
    const variables = { [SPARE]: "1", ...(this.#regular && { [PARENT]: String(process.pid) }) };
    const spare = this.#spawn(variables, this.#deployed ?? this.#sources.digests);
    spare.timeout = timeout;
    spare.process.on("error", (error) => this.#say(`cannot start a spare task process: ${error.message}`));
    void spare.ended.then((how) => {
      if (spare.stuckAfter) this.#say(`a spare task process ${how}`);
    });
  }

  #spawn(variables: NodeJS.ProcessEnv, deployed: string[] | undefined): Child {
    const child = new Child(
      spawn(process.execPath, this.#arguments, {
        cwd: this.#cwd,
        env: { ...this.#env, ...variables, [DEPLOYED]: deployed?.join() },
        stdio: ["ignore", "inherit", "inherit", "ipc"],
        detached: PARENT in variables && process.platform !== "win32", // in a process group of its own
      }),
      this.#loadTimeout!,
    );
    this.#children.add(child);
    void child.ended.then(() => this.#children.delete(child));
    return child;
  }

  #startRegular(): Child {
    const child = (this.#regular = this.#spawn({ [PARENT]: String(process.pid) }, this.#deployed));
    child.on("loaded", ({ digests }) => {
      this.#judging ??= this.#judge(child, digests);
    });
    child.on("spare", ({ timeout }) => this.startSpare(timeout));
    child.on("failed", ({ why }) => this.onConnect(why));
    child.on("welcome", ({ timeout }) => {
      child.timeout = (timeout ?? Infinity) + SILENCE_MARGIN;
      this.onConnect();
    });
    child.order(this.#order);
    return child;
  }

  /** Takes the files of the first task process as deployed. Kills it instead if the files have changed since this one's start. */
  async #judge(first: Child, digests: string[]): Promise<void> {
    const own = (this.#deployed = this.#sources.digests);
    const all = [...new Set([...own, ...digests])];
    if (all.length > own.length && (await this.#sources.areStale())) first.process.kill("SIGKILL");
    else this.#deployed = all;
  }

  /** Replaces the task process whenever it ends. The pauses grow until one works. */
  async #keep(): Promise<void> {
    const leaves = () => this.#order === "leave";
    let isProven = false;
    for (let pause = PAUSE_MIN; ; pause = Math.min(2 * pause, PAUSE_MAX)) {
      const child = this.#regular!;
      const why = `the process for tasks ${await child.ended}`;
      if (leaves()) return;
      if (child.hasWorked) {
        isProven = true;
        pause = PAUSE_MIN;
      } else if (!isProven && (!child.hasLoaded || child.process.signalCode !== "SIGKILL")) {
        this.#say(`WARNING: ${why} ${child.hasLoaded ? "just after" : "while"} loading the same files, ${SHARING}`);
        this.onUnfit();
        return;
      }
      this.#say(`${why}; starting another`);
      this.onConnect(why);
      await sleep(pause);
      if (leaves()) return;
      this.#startRegular();
    }
  }
}
