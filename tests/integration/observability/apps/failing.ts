/** Methods and a task that tag their Sentry scope, and then fail. */
import { setTag } from "@sentry/node";
import { Entity, notFound, task } from "troupe";

export const job = task({ attempts: 1 }, async () => {
  setTag("in_job", "yes");
  throw new RangeError("job");
});

export class Box extends Entity {
  static override calls = {
    decline: "durable",
    bug: "durable",
    hang: { keep: "durable", timeout: 200 },
    work: "durable",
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
}
