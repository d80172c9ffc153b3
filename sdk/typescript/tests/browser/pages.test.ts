/** Pages that sleep, or that nobody sees. Time passes when a test says so. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import FakeTimers from "@sinonjs/fake-timers";
import { Client } from "../../src/browser/index.ts";

/** A browser's tab, with a node that lets streams stand until they are ended. */
class Tab {
  readonly streams: { after: string | null; body: ReadableStreamDefaultController; isOpen: boolean }[] = [];
  readonly #timers = FakeTimers.install({
    toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "Date"],
  });
  readonly #document = Object.assign(new EventTarget(), { visibilityState: "visible" });

  constructor(t: TestContext) {
    t.after(() => this.#timers.uninstall());
    t.mock.method(globalThis, "fetch", (_: string, init: RequestInit) => Promise.resolve(this.#answer(init)));
    Object.assign(globalThis, { document: this.#document });
    t.after(() => Reflect.deleteProperty(globalThis, "document"));
  }

  #answer({ headers, signal }: RequestInit): Response {
    const start = (body: ReadableStreamDefaultController) => {
      const stream = { after: new Headers(headers).get("Last-Event-ID"), body, isOpen: true };
      this.streams.push(stream);
      signal?.addEventListener("abort", () => {
        if (stream.isOpen) body.error(signal.reason);
        stream.isOpen = false;
      });
    };
    return new Response(new ReadableStream({ start }));
  }

  say(text: string): void {
    this.streams.at(-1)?.body.enqueue(new TextEncoder().encode(text));
  }

  /** In steps, for what happens in between. */
  async pass(seconds: number): Promise<void> {
    for (let i = 0; i < seconds * 4; i++) {
      await this.#settle();
      this.#timers.tick(250);
    }
    await this.#settle();
  }

  /** All stands still meanwhile. */
  async sleep(seconds: number): Promise<void> {
    this.#timers.setSystemTime(Date.now() + seconds * 1000);
    await this.#settle();
  }

  async show(visibilityState: "visible" | "hidden"): Promise<void> {
    this.#document.visibilityState = visibilityState;
    this.#document.dispatchEvent(new Event("visibilitychange"));
    await this.#settle();
  }

  async #settle(): Promise<void> {
    for (let i = 0; i < 8; i++) await new Promise((resolve) => setImmediate(resolve));
  }
}

async function watched(t: TestContext): Promise<Tab> {
  const tab = new Tab(t);
  const troupe = new Client();
  troupe.watch("a:1", { hear: () => {} });
  t.after(() => troupe.close());
  await tab.pass(1);
  tab.say("id: a:7\n\n");
  await tab.pass(1);
  return tab;
}

test("a stream is ended for its own silence only", async (t) => {
  const tab = await watched(t);
  for (let i = 0; i < 10; i++) {
    tab.say(":\n\n");
    await tab.pass(15);
  }
  assert.equal(tab.streams.length, 1);
  await tab.pass(35);
  assert.deepEqual(
    tab.streams.map(({ after }) => after),
    [null, "a:7"],
  );
});

test("a machine that has slept begins a new stream soon", async (t) => {
  const tab = await watched(t);
  await tab.sleep(3600);
  await tab.pass(8);
  assert.deepEqual(
    tab.streams.map(({ after }) => after),
    [null, "a:7"],
  );
});

test("a page that nobody sees has no connection, and goes on when it is seen", async (t) => {
  const tab = await watched(t);
  await tab.show("hidden");
  assert.equal(tab.streams[0]?.isOpen, false); // the next tab needs the connection now
  await tab.pass(600);
  assert.deepEqual(
    tab.streams.map(({ isOpen }) => isOpen),
    [false],
  );
  await tab.show("visible");
  await tab.pass(1);
  assert.deepEqual(
    tab.streams.map(({ after, isOpen }) => [after, isOpen]),
    [
      [null, false],
      ["a:7", true],
    ],
  );
});
