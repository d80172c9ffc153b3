/** The side of a task process or spare that another worker process has started; see `processes.ts`. */
import { Worker as Thread } from "node:worker_threads";

/** Set in a spare. */
export const SPARE = "TROUPE_WORKER_SPARE";
/** The parent's process id, in a process that has to end with its parent. */
export const PARENT = "TROUPE_WORKER_PARENT";
/** The digests of the deployed files, separated by commas. */
export const DEPLOYED = "TROUPE_WORKER_DEPLOYED";
export const HEARTBEAT = 500; // ms

/** To a task process. `serve` and `wait` say whether the parent is connected to the node. */
export interface Order {
  troupe: "serve" | "wait" | "leave";
}

/** From a task process. `timeout` is in ms. */
export type Report =
  | { troupe: "alive" | "working" | "leaving" }
  | { troupe: "loaded"; digests: string[] }
  | { troupe: "welcome"; timeout: number | undefined }
  | { troupe: "failed"; why: string }
  | { troupe: "spare"; timeout: number };

// Runs in a thread, because a task may block the event loop permanently.
const END_WITH_PARENT = `
  const parent = require("node:worker_threads").workerData;
  setInterval(() => {
    if (process.ppid === parent) return;
    try { process.kill(-process.pid, "SIGKILL"); } finally { process.kill(process.pid, "SIGKILL"); }
  }, 200);`;

/** Ends this process and the programs that its tasks have started. */
function killGroup(): void {
  try {
    process.kill(-process.pid, "SIGKILL");
  } finally {
    process.kill(process.pid, "SIGKILL");
  }
}

function take(name: string): string | undefined {
  const value = process.env[name];
  Reflect.deleteProperty(process.env, name);
  return value;
}

export class Parent {
  /** Whether this process is a spare, which serves one connection. */
  readonly isSpare: boolean;
  /** The digests of the files that this process may run. The first task process gets none. */
  readonly deployed = take(DEPLOYED)?.split(",");
  #order: Order["troupe"];
  #ordered = (): void => {};
  #leave = (): void => process.exit(0);

  /** Returns the link to the worker that has started this process, if any. Call this before loading the application. */
  static find(): Parent | undefined {
    const isSpare = take(SPARE) !== undefined;
    const pid = take(PARENT);
    return isSpare || pid !== undefined ? new Parent(isSpare, pid) : undefined;
  }

  private constructor(isSpare: boolean, pid: string | undefined) {
    this.isSpare = isSpare;
    this.#order = isSpare ? "serve" : "wait";
    if (pid === undefined) return;
    new Thread(END_WITH_PARENT, { eval: true, execArgv: [], env: {}, workerData: Number(pid) })
      .on("error", () => {}) // a runtime without such threads
      .unref();
    process.once("disconnect", killGroup); // or an idle process would exit before the thread looks
    process.on("message", ({ troupe }: Order) => {
      this.#order = troupe;
      this.#ordered();
      if (troupe !== "leave") return;
      this.#leave();
      this.tell({ troupe: "leaving" });
    });
  }

  /** Reports the loaded files, and starts the heartbeats. */
  follow(leave: () => void, digests: string[]): void {
    this.#leave = leave;
    this.tell({ troupe: "loaded", digests });
    const beat = () => this.tell({ troupe: "alive" });
    setInterval(beat, HEARTBEAT).unref();
    beat();
  }

  /** Waits until the node has welcomed the parent, or the parent leaves. */
  async awaitTurn(): Promise<void> {
    while (this.#order === "wait") await new Promise<void>((resolve) => (this.#ordered = resolve));
  }

  tell(report: Report): void {
    process.send?.(report, undefined, {}, () => {});
  }
}
