// Time, statistics and child processes for the benchmarks of tasks and backlogs.
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

export const now = () => Number(process.hrtime.bigint()) / 1e6;
export const quantile = (values, q) => [...values].sort((a, b) => a - b)[Math.round(q * (values.length - 1))];
export const inParallel = (count, body) => Promise.all(Array.from({ length: count }, (_, i) => body(i)));

export function printFigures(figures) {
  const row = (name, cells) => console.log(name.padEnd(42) + cells.map((cell) => cell.padStart(10)).join(""));
  row("", ["median", "min", "max"]);
  for (const [name, values] of Object.entries(figures))
    row(
      name,
      [0.5, 0, 1].map((q) => quantile(values, q).toLocaleString("en", { maximumSignificantDigits: 3 })),
    );
}

export async function until(what, condition) {
  const deadline = now() + 180_000;
  while (!(await condition())) {
    if (now() > deadline) throw new Error(`timed out waiting until ${what}`);
    await sleep(20);
  }
}

export const folder = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-bench-"));
const children = new Set();

export function start(command, args, env = {}) {
  const child = spawn(command, args, {
    cwd: folder,
    env: { ...process.env, ...env },
    stdio: ["ignore", "ignore", "inherit"],
  });
  children.add(child);
  child.once("exit", (code, signal) => {
    if (children.delete(child)) throw new Error(`${command} exited with ${signal ?? code}`);
  });
  return child;
}

export async function stopAll() {
  for (const child of [...children].reverse()) {
    children.delete(child);
    child.kill();
    await once(child, "exit");
  }
}

for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
process.on("exit", () => {
  for (const child of children) child.kill();
  fs.rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});
