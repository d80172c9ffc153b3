/** Views that the node pushes, and watches that it revokes. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { News } from "../../src/news.ts";
import { newStore } from "../../src/react/store.ts";
import { MockNode, open, reply, until } from "../browser/mock_node.ts";

/** Opens a plain watch of "news" and a store for room/1, which share a stream. */
async function start(t: TestContext) {
  const node = await MockNode.start(t);
  const client = open(t, node);
  const store = newStore(client, "room", "1", undefined, true);
  const tell = (type: string, data: object) =>
    node.stream.tell(type, "n:1,r:1", { topic: "room:1", at: "r:1", ...data });
  const shows = (view: unknown) => until(() => store.snapshot().view === view, `the view ${String(view)}`);
  node.answer = ({ path, response }) => reply(response, path.startsWith("/v1/view") ? "read" : { tasks: [] });
  client.watch("news");
  t.after(store.subscribe(() => {}));
  await until(() => node.streams.length, "a stream");
  tell("view", { view: "a", digest: "a" });
  await shows("a");
  return { node, client, store, tell, shows };
}

test("changed views replace reads, and reach only the watchers that want them", async (t) => {
  const { node, client, tell, shows } = await start(t);
  const [plain, withViews] = [false, true].map((views) => {
    const heard: unknown[] = [];
    client.watch("room:1", { views, hear: ({ event, now }: News) => heard.push(event ?? now) });
    return heard;
  });
  tell("event", { event: 1 });
  for (const view of ["b", "b", null]) tell("view", { view, digest: String(view), changed: true });
  await shows(undefined);
  assert.deepEqual(plain, ["a", 1]);
  assert.deepEqual(withViews, ["a", 1, "b", null]);
  assert.deepEqual([node.streams.length, node.stream.topics], [1, ["room:1", "news"]]);
  assert.ok(!node.asked.some(({ path }) => path.startsWith("/v1/view")));
});

test("an ended task disappears even if the view stays the same", async (t) => {
  const { store, tell } = await start(t);
  const task = { key: "k", attempt: 1, from: 0, items: [] };
  tell("event", { event: { $task: task } });
  await until(() => store.snapshot().tasks?.length === 1, "the task");
  tell("event", { event: { $task: { ...task, ended: "ok" } } });
  await until(() => store.snapshot().tasks?.length === 0, "no task");
});

test("a revoked view is dropped, and a later mount starts from the node's view", async (t) => {
  const { node, store, tell, shows } = await start(t);
  tell("fault", { topics: ["room:1"], problem: { title: "PERMISSION_DENIED", detail: "denied" } });
  await shows(undefined);
  await until(() => node.stream.topics.join() === "news", "a stream without the topic");
  t.after(store.subscribe(() => assert.notEqual(store.snapshot().view, "a")));
  await until(() => node.stream.topics.length === 2, "a stream with the topic");
  assert.deepEqual([store.snapshot().status, store.snapshot().view, node.stream.after], ["failed", undefined, "n:1"]);
  tell("view", { view: "b", digest: "b" });
  await shows("b");
  assert.equal(store.snapshot().error, undefined);
});
