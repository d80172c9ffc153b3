/** The store of `useQuery`, and the browser's live queries. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { SELECTION } from "../../src/options/clients.ts";
import { queryOf } from "../../src/queries/query.ts";
import { RowStore } from "../../src/react/rows.ts";
import { MockNode, open, until } from "../browser/mock_node.ts";

async function start(t: TestContext, limit: number) {
  const node = await MockNode.start(t);
  const client = open(t, node);
  const store = new RowStore(client, queryOf(SELECTION, "gig", "all", { limit }));
  const seen: string[] = [];
  t.after(store.subscribe(() => seen.push(`${store.snapshot().status} ${store.snapshot().rows.length}`)));
  const tell = (type: string, data: object) => node.stream.tell(type, "q:1", { topic: node.stream.topics[0], ...data });
  const shows = (text: string) => until(() => seen.at(-1) === text, text);
  const asked = (n: number) =>
    until(() => node.streams.at(-1)?.topics.join() === `$query/gig/all?limit=${n}`, `a stream for ${n} rows`);
  const page = (length: number, next: string | null = "cursor") => {
    const rows = Array.from({ length }, (_, i) => ({ id: String(i), value: {} }));
    tell("view", { view: { rows, next }, digest: String(length), changed: true });
    return shows(`live ${length}`);
  };
  await asked(limit);
  return { node, client, store, seen, tell, shows, asked, page };
}

test("loadMore keeps the rows, and ends at the limit of a page", async (t) => {
  const { store, seen, asked, page } = await start(t, 400);
  await page(400);
  for (const limit of [800, 1000]) {
    store.snapshot().loadMore();
    store.snapshot().loadMore();
    await asked(limit);
    assert.ok(store.snapshot().isLoadingMore);
    await page(limit);
  }
  assert.deepEqual([...new Set(seen)], ["live 400", "live 800", "live 1000"]);
  const { hasMore, isLoadingMore, next } = store.snapshot();
  assert.deepEqual([hasMore, isLoadingMore, next], [false, false, "cursor"]);
});

test("a last page, or one that is cut by its size, has no more", async (t) => {
  const { store, page } = await start(t, 5);
  await page(5, null);
  assert.ok(!store.snapshot().hasMore);
  await page(3);
  assert.ok(!store.snapshot().hasMore);
});

test("the rows stay while the node waits, and an unchanged page ends the wait", async (t) => {
  const { client, tell, shows, page } = await start(t, 5);
  await page(2);
  tell("waiting", { detail: "no database" });
  await shows("reconnecting 2");
  const states: boolean[] = [];
  client.watchQuery("gig", "all", { limit: 5, connected: (is) => states.push(is) });
  await page(2);
  assert.deepEqual(states, [false, true]);
});

test("a slow reader gets only the newest page", async (t) => {
  const { client, page } = await start(t, 5);
  const pages = client.watchQuery("gig", "all", { limit: 5 });
  for (const length of [1, 2, 3]) await page(length);
  assert.equal((await pages.next()).value?.rows.length, 3);
});

test("a revocation drops the rows, and a retry does not bring them back", async (t) => {
  const { node, client, store, seen, tell, shows, page } = await start(t, 5);
  await page(5);
  tell("fault", { topics: node.stream.topics, problem: { title: "PERMISSION_DENIED", detail: "denied" } });
  await shows("failed 0");
  assert.ok(store.snapshot().error && !store.snapshot().hasMore);
  store.snapshot().retry();
  await until(() => node.streams.length === 2, "another stream");
  await page(1);
  client.close();
  await shows("idle 0");
  assert.deepEqual(seen, ["live 5", "failed 0", "connecting 0", "live 1", "idle 0"]);
});
