/** Entities that follow a route of calls. The work of its last step can finish only after a restart. */
import "./tracing.js";
import { trace } from "@opentelemetry/api";
import { currentCall, Entity, middleware, notFound, task, unavailable } from "troupe";

type Step = { route: [way: string, id: string][] };
const NODE = process.env["NODE_NAME"]!;

export const tagging = middleware({
  around(_, next) {
    trace.getActiveSpan()!.setAttribute("node", NODE);
    return next();
  },
});

function resume(): void {
  if (!process.env["RESTARTED"]) throw unavailable("not yet");
  console.log(`resumed by ${currentCall()!.via}`);
}

export const carry = task(async ({ id, route }: Step & { id: string }, t): Promise<void> =>
  t.ask(Hop, id).go({ route }),
);
export const linger = task({ attempts: 100 }, async () => resume());

class Relay extends Entity {
  static override calls = { go: "durable" } as const;
  go(_: Step): void {}
}

export class Hop extends Entity {
  static override calls = { go: "durable", resume: "durable", probe: "durable", where: "read" } as const;

  async go({ route: [step, ...route] }: Step): Promise<void> {
    const [way, id] = step!;
    if (way === "ask") await this.ask(Hop, id, { timeout: 30_000 }).go({ route });
    else if (way === "cast") this.cast(Hop, id).go({ route });
    else if (way === "send") this.send(Hop, id).go({ route });
    else if (way === "also") this.also(Hop, id).go({ route });
    else if (way === "relay") this.send(Relay, id).go({ route });
    else if (way === "reminder") this.remind(this.go, { after: 1 }, { route });
    else if (way === "task") this.startTask(carry, { id, route });
    else {
      this.send(Hop, id, { after: 3000 }).resume();
      this.remind(this.resume, { after: 3000 });
      this.startTask(linger, undefined, { done: this.finish });
      console.log("route paused");
    }
  }
  resume(): void {
    resume();
    if (currentCall()!.via === "reminder") this.remind(this.ring, { after: 1 });
  }
  finish(): void {
    resume();
  }
  ring(): void {
    console.log("rang again");
  }
  probe(): void {
    if (this.id.endsWith("bug")) throw new Error("planted bug");
    if (this.id.endsWith("refusal")) throw notFound();
  }
  where(): string {
    return NODE;
  }
}
