// The benchmark's kind and tasks for the TypeScript SDK. Times are in ms on the monotonic clock, which all processes share.
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Entity, task } from "troupe";

const now = () => Number(process.hrtime.bigint()) / 1e6;
let abortedAt = 0;

export const empty = task(() => {});

// An aborted attempt cannot report anything, so the next one emits the time of the abort.
export const hold = task(async (_, t) => {
  t.emit(abortedAt);
  await once(t.signal, "abort");
  abortedAt = now();
});

export const tokens = task(async ({ count }, t) => {
  const began = now();
  for (let i = 1; i <= count; i++) {
    t.emit(now());
    await sleep(Math.max(0, began + 20 * i - now()));
  }
});

export class Job extends Entity {
  static calls = {
    save: "durable",
    run: "durable",
    begin: "durable",
    halt: "durable",
    stream: "durable",
    hang: "durable",
    release: "durable",
    pending: "read",
  };
  saves = 0;
  started = 0;
  succeeded = 0;

  save() {
    this.saves++;
  }

  run() {
    this.startTask(empty, null, { done: this.ran, label: String(this.started++) });
    return this.pending();
  }

  ran({ status }) {
    if (status === "ok") this.succeeded++;
  }

  pending() {
    return this.started - this.succeeded;
  }

  begin() {
    this.startTask(hold);
  }

  halt() {
    this.cancelTask(hold);
  }

  hang() {
    const end = now() + 30_000;
    while (!existsSync("released") && now() < end);
  }

  release() {
    writeFileSync("released", "");
  }

  stream({ count }) {
    this.startTask(tokens, { count });
  }
}
