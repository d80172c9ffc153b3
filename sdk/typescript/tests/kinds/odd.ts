/** Kinds for frames.test.ts. */
import { type Calls, Entity } from "troupe";

const EMPTY: string[] = [];

export class Odd extends Entity {
  static override calls = {
    put: "durable",
    relay: "durable",
    pid: "read",
    clear: "durable",
    add: "durable",
    forge: "durable",
    swap: "durable",
  } satisfies Calls<Odd>;
  anything: unknown = null;
  items: string[] = [];

  put(request?: unknown) {
    return (this.anything = request ?? null);
  }

  async relay() {
    await this.ask(Odd, "other").pid();
  }

  pid() {
    return process.pid;
  }

  clear() {
    this.items = EMPTY;
  }

  add() {
    this.items.push("x");
    return EMPTY.length;
  }

  swap({ remove }: { remove?: boolean }) {
    if (remove) delete this.anything;
    else this.anything = undefined;
    Object.assign(this, { note: "x" });
  }

  forge(request: object) {
    throw Object.assign(new Error(), request);
  }

  override onEvent(_: string, event: unknown) {
    this.anything = event;
  }
}
