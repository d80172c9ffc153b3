/** Methods and a task that tag their Sentry scope, and then fail. */
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { setTag } from "@sentry/node";
import { Entity, notFound, task } from "troupe";

export const job = task({ attempts: 1 }, async () => {
  setTag("in_job", "yes");
  throw new RangeError("job");
});

export const late = task({ attempts: 1 }, async () => {
  console.log("task waits");
  while (!existsSync("reloaded")) await sleep(20);
  throw new RangeError("late");
});

export class Box extends Entity {
  static override calls = {
    decline: "durable",
    bug: "durable",
    hang: { keep: "durable", timeout: 200 },
    work: "durable",
    linger: "durable",
    stray: "durable",
    pid: "read",
  } as const;
  decline(): void {
    setTag("in_decline", "yes");
    throw notFound();
  }
  bug(): void {
    setTag("in_bug", "yes");
    throw new RangeError("bug");
  }
  async hang(): Promise<void> {
    setTag("in_hang", "yes");
    await new Promise(() => {});
  }
  stray(): void {
    const { id } = this;
    const error = new Error(`stray ${id}`);
    setTimeout(() => {
      if (id === "exception") throw error;
      void Promise.reject(error);
    });
  }
  pid(): number {
    return process.pid;
  }
  work(): void {
    this.startTask(job);
  }
  linger(): void {
    this.startTask(late);
  }
}
