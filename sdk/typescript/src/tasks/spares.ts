/**
 * Starts spares for a worker that the node did not start (docs/reference/worker-protocol.md#spares). A spare runs this process's
 * command, serves only tasks, and exits when the node dismisses it.
 *
 * The node cannot kill a spare whose event loop is blocked, so the spare sends heartbeats to its parent, which can.
 */
import { spawn } from "node:child_process";

const INHERITED = "TROUPE_WORKER_SPARE";
const HEARTBEAT = 500; // ms

export class Spares {
  /** Whether this process is a spare. */
  readonly isSpare = process.env[INHERITED] !== undefined;
  readonly #arguments = [...process.execArgv, ...process.argv.slice(1)];
  readonly #cwd = process.cwd();
  readonly #env: NodeJS.ProcessEnv;

  /** Notes how this process was started. Call this before the application can change that. */
  constructor() {
    Reflect.deleteProperty(process.env, INHERITED);
    this.#env = { ...process.env, TROUPE_WORKER_ROLE: "tasks", [INHERITED]: "1" };
  }

  /** In a spare, starts the heartbeats. */
  beat(): void {
    if (!this.isSpare) return;
    const send = () => process.send?.("alive", undefined, {}, () => {});
    setInterval(send, HEARTBEAT).unref();
    send();
  }

  /** Runs a spare until it exits, or is silent for `timeout` ms. Returns why it could not start, if so. */
  run(timeout: number): Promise<string | undefined> {
    const child = spawn(process.execPath, this.#arguments, {
      cwd: this.#cwd,
      env: this.#env,
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    let missed: number | undefined; // counted, so that a pause of this process is not held against the spare
    const timer = setInterval(() => {
      if (missed !== undefined && ++missed * HEARTBEAT > timeout) child.kill("SIGKILL");
    }, HEARTBEAT);
    child.on("message", () => (missed = 0));
    return new Promise<string | undefined>((resolve) => {
      child.on("error", (error) => resolve(error.message));
      child.on("exit", () => resolve(undefined));
    }).finally(() => clearInterval(timer));
  }
}
