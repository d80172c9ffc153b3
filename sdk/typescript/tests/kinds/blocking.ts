/** Kinds for watchdog.test.ts: their methods block the main thread. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { type Calls, Entity } from "troupe";

const SHORT = { keep: "read", timeout: 100 } as const;
const LONG = { keep: "read", timeout: 60_000 } as const;

export class Blocker extends Entity {
  static override calls = {
    readFifo: SHORT,
    runChild: SHORT,
    wait: SHORT,
    loop: SHORT,
    breakpoint: SHORT,
    quick: SHORT,
    sleep: LONG,
    sleepLater: LONG,
  } satisfies Calls<Blocker>;

  readFifo() {
    return readFileSync(process.env.FIFO!, "utf8");
  }

  /** The child reads the worker's stdin, and so ends when the test closes it. */
  runChild() {
    execFileSync("cat", { stdio: ["inherit", "ignore", "ignore"] });
  }

  wait() {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  }

  loop() {
    for (;;);
  }

  breakpoint() {
    // eslint-disable-next-line no-debugger
    debugger;
    return "resumed";
  }

  quick() {}

  /** Blocks for longer than the watchdog allows a SHORT method. */
  sleep() {
    execFileSync("sleep", ["4"]);
    return "awake";
  }

  async sleepLater() {
    await Promise.resolve();
    return this.sleep();
  }
}
