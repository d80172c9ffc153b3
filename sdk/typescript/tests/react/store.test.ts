/** The order of events and reads, with a scripted client. tests/web/react.mjs tests the hook in a browser. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn, setTimeout as sleep } from "node:timers/promises";
import { type Client, type PageWatchOptions, Refused, Unanswered } from "../../src/browser/index.ts";
import type { useEntity } from "../../src/react/index.ts";
import type { Reducer } from "../../src/react/live.ts";
import { newStore } from "../../src/react/store.ts";
import { MockNode, open, until } from "../browser/mock_node.ts";

function start(reduce?: Reducer) {
  const watches: PageWatchOptions[] = [];
  const reads: { resolve: (view: unknown) => void; reject: (why: Error) => void }[] = [];
  const client = {
    watch(_: string, options: PageWatchOptions) {
      watches.push(options);
      return { next: () => new Promise(() => {}) };
    },
    view: () => new Promise((resolve, reject) => reads.push({ resolve, reject })),
  } as unknown as Client;
  const store = newStore(client, "room", "1", reduce);
  const stop = store.subscribe(() => {});
  const connect = () => watches.at(-1)!.connected!(true);
  const hear = (...all: object[]) =>
    all.forEach((news) => watches.at(-1)!.hear!({ topic: "room:1", token: "", missed: 0, ...news }));
  const expect = async (status: string, view?: unknown) => {
    await turn();
    assert.deepEqual([store.snapshot().status, store.snapshot().view], [status, view]);
  };
  return { client, store, stop, watches, reads, connect, hear, expect };
}

/** Starts with a reducer and a view that was read. Events cannot be applied to such a view, so they cause reads. */
async function startFromRead() {
  const started = start(() => assert.fail("reduced"));
  started.connect();
  started.hear({ missed: -1 });
  started.reads.pop()!.resolve(0);
  await started.expect("live", 0);
  return started;
}

test("without a reducer, events cause no reads", async () => {
  const { reads, connect, hear, expect } = start();
  connect();
  hear({ now: 0 }, { event: 1 });
  await expect("live", 0);
  assert.equal(reads.length, 0);
});

test("a burst of events costs two reads, and a late reply does not replace a newer view", async () => {
  const { reads, hear, expect } = await startFromRead();
  hear({ event: 1 }, { event: null }, { event: 1 });
  reads[0]!.resolve(1);
  await expect("live", 1);
  hear({ now: 9, missed: -1 });
  reads[1]!.resolve(3);
  await expect("live", 9);
  assert.equal(reads.length, 2);
});

test("the next user does not share the previous user's subscription", async (t) => {
  const node = await MockNode.start(t);
  const client = open(t, node, { token: "ann" });
  const ann = newStore(client, "room", "1");
  t.after(ann.subscribe(() => {}));
  await until(() => node.streams.length, "a stream");
  node.stream.tell("view", "a:1", { topic: "room:1", view: "for ann" });
  await until(() => ann.snapshot().view === "for ann", "the view");
  client.token = "bob";
  const bob = newStore(client, "room", "1");
  t.after(bob.subscribe(() => {}));
  assert.equal(bob.snapshot().view, undefined);
});

test("a replayed view is not shown", async () => {
  const { reads, connect, hear, expect } = start();
  hear({ now: 0 }, { event: 1 });
  connect();
  await expect("connecting");
  reads[0]!.resolve(1);
  await expect("live", 1);
});

test("a failed read is repeated, unless access is denied", { timeout: 120_000 }, async () => {
  const { store, reads, connect, hear, expect } = await startFromRead();
  hear({ event: 1 });
  reads[0]!.reject(new Unanswered());
  await expect("reconnecting", 0);
  while (reads.length < 2) await sleep(20);
  reads[1]!.reject(new Refused("NOT_FOUND"));
  await expect("live");
  hear({ now: 2 }, { missed: -1 });
  reads[2]!.reject(new Refused("PERMISSION_DENIED"));
  await expect("failed");
  store.retry();
  connect();
  hear({ now: 3 });
  await expect("live", 3);
});

test("a reducer replaces reads, and its error ends the subscription", async () => {
  const { store, reads, connect, hear, expect } = start((view, event) => view + event.by);
  connect();
  hear({ now: 1 }, { event: { by: 2 } });
  await expect("live", 3);
  hear({ event: null });
  await expect("failed");
  assert.ok(store.snapshot().error instanceof TypeError);
  assert.equal(reads.length, 0);
});

test("components share a watch until the last one leaves", () => {
  const { client, stop, watches } = start();
  const stopOther = newStore(client, "room", "1").subscribe(() => {});
  stop();
  assert.deepEqual([watches.length, watches[0]!.signal!.aborted], [1, false]);
  stopOther();
  assert.ok(watches[0]!.signal!.aborted);
});

test("a component with a reducer has its own watch", () => {
  const { client, watches } = start();
  newStore(client, "room", "1", () => 0).subscribe(() => {});
  assert.equal(watches.length, 2);
});

test("after a gap without a view, events are not reduced", async () => {
  const { reads, connect, hear, expect } = start((view, event) => view + event);
  connect();
  hear({ now: 1 }, { missed: -1 }, { event: 2 });
  reads[0]!.resolve(7);
  await expect("live", 7);
});

test("after a gap without a view, the view is read", async () => {
  const { reads, connect, hear, expect } = start();
  connect();
  hear({ now: 1 }, { missed: -1 });
  reads[0]!.resolve(2);
  await expect("live", 2);
});

test("a live subscription ignores retry, and stops reading when it is closed", async () => {
  const { store, stop, watches, reads, hear } = await startFromRead();
  hear({ event: 1 }, { event: 1 });
  store.retry();
  stop();
  reads[0]!.resolve(1);
  await turn();
  assert.deepEqual([watches.length, reads.length], [1, 1]);
});

test("output causes no reads, and an ended task stays until the view has its outcome", async () => {
  const { store, reads, hear, expect } = await startFromRead();
  const task = { key: "k", output: ["a", "b"] };
  hear({ task: { key: "k", output: ["a"] } }, { task });
  assert.equal(reads.length, 0);
  hear({ event: "other" }, { event: "done" }, { task: { ...task, ended: "ok" } });
  reads[0]!.resolve(1);
  await expect("live", 1);
  assert.deepEqual(store.snapshot().tasks, [task]);
  reads[1]!.resolve(2);
  await expect("live", 2);
  assert.deepEqual(store.snapshot().tasks, []);
});

/** Never runs: the type checker is the test. */
export function types(use: typeof useEntity, troupe: Client<{ room: { prototype: { view(): string[] } } }>): unknown {
  // @ts-expect-error -- there is no such kind
  use(troupe, "hall", "1");
  // @ts-expect-error -- a reducer returns a view
  use(troupe, "room", "1", { reduce: (lines) => lines.length });
  // @ts-expect-error -- the view may be undefined
  use(troupe, "room", "1").view.join();
  return use(troupe, "room", null).view satisfies string[] | undefined;
}
