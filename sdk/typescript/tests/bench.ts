/**
 * Measures workers: calls for each second of a worker's own processor time.
 *
 *     node tests/bench.ts
 *
 * Beside the worker of this package runs a bare one, which reads invocations and answers with the states as they were.
 * So the figures can be compared on any machine.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROUNDS = 5; // of which the best counts
const CALLS = Number(process.argv[2] ?? 40_000);
const UNDER_WAY = 4; // frames that are sent before the first answer is read

/** Returns the ms that a process has computed, with all its threads. */
function processorTime(process: ChildProcess): number {
  const tasks = `/proc/${process.pid}/task`;
  return readdirSync(tasks).reduce(
    (sum, task) => sum + Number(readFileSync(`${tasks}/${task}/schedstat`, "utf8").split(" ")[0]) / 1e6,
    0,
  );
}

function frame(method: string, invocations: number, calls: number): Buffer {
  const request = { by: 2, at: 1766500000.25, note: "x".repeat(57) };
  const state = { value: 17, at: 1766500000.123, note: "y".repeat(150) };
  const call = ["call", method, request, 1766500000000, 81723, {}];
  const all = Array.from({ length: invocations }, (_, n) => [
    n,
    "counter",
    String(n),
    state,
    0,
    false,
    Array(calls).fill(call),
  ]);
  const body = Buffer.from(JSON.stringify({ do: all }));
  const head = Buffer.alloc(4);
  head.writeUInt32BE(body.length);
  return Buffer.concat([head, body]);
}

class Worker {
  readonly #process: ChildProcess;
  readonly #link: Socket;
  #answers = 0; // to invocations
  #rest = Buffer.alloc(0);
  #news = () => {};

  private constructor(process: ChildProcess, link: Socket) {
    this.#process = process;
    this.#link = link;
    link.on("data", (data: Buffer) => {
      this.#rest = Buffer.concat([this.#rest, data]);
      while (this.#rest.length >= 4 && this.#rest.length >= 4 + this.#rest.readUInt32BE()) {
        const end = 4 + this.#rest.readUInt32BE();
        this.#answers += (JSON.parse(this.#rest.toString("utf8", 4, end)) as { done?: unknown[] }).done?.length ?? 0;
        this.#rest = this.#rest.subarray(end);
      }
      this.#news();
    });
  }

  static async start(folder: string, ...command: string[]): Promise<Worker> {
    const path = join(folder, String(command.length));
    const door = createServer().listen(path);
    await once(door, "listening");
    const child = spawn(process.execPath, command, {
      env: { ...process.env, TROUPE_WORKER_SOCKET: path },
      stdio: "inherit",
    });
    const [link] = (await once(door, "connection")) as [Socket];
    door.close();
    const worker = new Worker(child, link);
    return worker;
  }

  async #until(answers: number): Promise<void> {
    while (this.#answers < answers) await new Promise<void>((resolve) => (this.#news = resolve));
  }

  /** Returns calls for each second of the worker's processor time. */
  async measure(method: string, invocations: number, calls: number): Promise<number> {
    const data = frame(method, invocations, calls);
    const n = Math.floor(CALLS / invocations / calls);
    let best = 0;
    for (let round = 0; round < ROUNDS; round++) {
      const [time, answers] = [processorTime(this.#process), this.#answers];
      for (let i = 0; i < n; i++) {
        this.#link.write(data);
        await this.#until(answers + (i + 1 - UNDER_WAY) * invocations);
      }
      await this.#until(answers + n * invocations);
      best = Math.max(best, (1000 * n * invocations * calls) / (processorTime(this.#process) - time));
    }
    return best;
  }

  end(): void {
    this.#link.destroy();
    this.#process.kill();
  }
}

const here = (file: string) => fileURLToPath(new URL(file, import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "troupe-"));
const bare = await Worker.start(folder, here("kinds/bare.mjs"));
const ours = await Worker.start(folder, here("../dist/worker/main.js"), here("kinds/tally.ts"));
const show = (name: string, ...all: unknown[]) =>
  console.log(name.padEnd(42) + all.map((a) => String(a).padStart(10)).join(""));
show("calls for each second of processor time", "bare", "changes", "reads", "ratio");
for (const [invocations, calls] of [
  [1, 64],
  [1, 16],
  [64, 1],
  [1, 1],
] as const) {
  const figures = [
    await bare.measure("add", invocations, calls),
    await ours.measure("add", invocations, calls),
    await ours.measure("get", invocations, calls),
  ];
  const ratio = (figures[1]! / figures[0]!).toFixed(2);
  show(
    `frames of ${invocations} invocations of ${calls} calls`,
    ...figures.map((f) => Math.round(f).toLocaleString("en")),
    ratio,
  );
}
bare.end();
ours.end();
rmSync(folder, { recursive: true });
