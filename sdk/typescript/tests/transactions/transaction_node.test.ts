/** Transactions between TypeScript kinds on one and on two real nodes. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { Client, Refused } from "troupe";
import { Client as BrowserClient } from "troupe/browser";
import { DEADLINE_MS, until } from "../children.ts";
import { Cluster, freeAddress, lacksNodes, newFolder } from "../client_cluster.ts";
import { compiled } from "../support/compiled.ts";
import { Account } from "./bank.ts";

const ACCOUNTS = 8;
const pathOf = (file: string) => compiled(new URL(file, import.meta.url));
const idsOf = (prefix: string, length = ACCOUNTS) => Array.from({ length }, (_, i) => `${prefix}${i}`);
const sum = (values: number[]) => values.reduce((a, b) => a + b, 0);

let cluster: Cluster;
let troupe: Client;

function useCluster(size: number, options: () => Promise<string> | string = () => ""): void {
  before(async () => {
    const folder = newFolder();
    const command = `"${process.execPath}" "${pathOf("../../dist/worker/main.js")}" "${pathOf("bank.ts")}"`;
    writeFileSync(join(folder, "worker"), `#!/bin/sh\nexec ${command}\n`, { mode: 0o755 });
    cluster = await Cluster.start(size, `--worker ./worker ${await options()}`.trim(), folder);
    troupe = new Client(cluster.address, { timeout: DEADLINE_MS });
  });
  after(async () => {
    await troupe.close();
    await cluster.stop();
  });
}

const balances = (ids: string[]) => troupe.transaction((t) => ids.map((id) => t(Account, id).balance()));
const workerPids = async () => new Set(await Promise.all(idsOf("p", 32).map((id) => troupe.get(Account, id).pid())));

/** Transfers money in all directions and reads the sum, until `meanwhile` ends. Then checks each balance. */
async function moveMoney(prefix: string, meanwhile: (progress: () => Promise<void>) => Promise<void>): Promise<void> {
  const ids = idsOf(prefix);
  const expected = ids.map(() => 100);
  let [transfers, isOver] = [0, false];
  const transfer = async (n: number) => {
    const from = n % ACCOUNTS;
    const to = (from + 1 + ((n >> 3) % (ACCOUNTS - 1))) % ACCOUNTS;
    const cents = 1 + ((n * 37) % 90);
    try {
      if (n % 3 > 0) await troupe.get(Account, ids[from]!).transfer({ to: ids[to]!, cents });
      else
        await troupe.transaction((t) => [t(Account, ids[to]!).add({ cents }), t(Account, ids[from]!).take({ cents })]);
    } catch (error) {
      if (error instanceof Refused && error.message.endsWith("no funds")) return;
      throw error;
    }
    expected[from]! -= cents;
    expected[to]! += cents;
  };
  const repeat = async (step: () => Promise<void>) => {
    while (!isOver) await step();
  };
  const progress = () => {
    const goal = transfers + 100;
    return until(() => isOver || transfers >= goal, "100 more transfers");
  };
  const jobs = [
    ...ids.map(() => repeat(() => transfer(transfers++))),
    repeat(async () => assert.equal(sum(await balances(ids)), 100 * ACCOUNTS)),
    meanwhile(progress),
  ];
  await Promise.all(jobs.map((job) => job.finally(() => (isOver = true))));
  assert.deepEqual(await balances(ids), expected);
}

function testAnyCluster(size: number): void {
  test("money is conserved under concurrent transfers, also during a reload", async () => {
    const old = await workerPids();
    assert.equal(old.size, size);
    await moveMoney("m", async (progress) => {
      await progress();
      for (const node of cluster.address.split(",")) await promisify(execFile)("troupe", ["reload", "--node", node]);
      await progress();
    });
    for (const pid of await workerPids()) assert.ok(!old.has(pid));
  });

  test("a refusal undoes the states and entries of all, and names the entity", async () => {
    const ids = idsOf("r");
    const last = troupe.get(Account, ids.at(-1)!);
    await last.take({ cents: 100 });
    const pass = () => troupe.get(Account, ids[0]!).pass({ path: ids.slice(1) }, { key: "pass" });
    await assert.rejects(pass(), { status: "FAILED_PRECONDITION", refusedBy: `account/${ids.at(-1)}` });
    await last.add({ cents: 100 });
    await pass();
    await pass();
    assert.deepEqual(await balances(ids), Array(ACCOUNTS).fill(99));
    const histories = await troupe.transaction((t) => ids.map((id) => t(Account, id).history()));
    assert.deepEqual(histories, [...Array(ACCOUNTS - 1).fill([-1]), [-100, 100, -1]]);
  });

  test("a key covers a whole transaction, which may include C kinds", async () => {
    const both = () =>
      troupe.transaction((t) => [t(Account, "k").take({ cents: 1 }), t("counter", "k").incr({ by: 2 })], { key: "k" });
    assert.deepEqual(await both(), [99, { value: "2" }]);
    assert.deepEqual(await both(), [99, { value: "2" }]);
    await troupe.get(Account, "k").payCounter();
    const [account, counter] = await troupe.transaction((t) => [t.state("account/k"), t("counter", "k").read()]);
    assert.deepEqual([account, counter], [{ cents: 98 }, { value: "3" }]);
  });

  test("a participant over the time limit fails the call once, and changes nothing", async () => {
    const pairs = idsOf("s", 4).map((id) => [id, `${id}-slow`] as const);
    const pay = ([from, to]: readonly [string, string]) => troupe.get(Account, from).paySlowOnce({ to });
    await Promise.all(pairs.map((pair) => assert.rejects(pay(pair), { status: "ABORTED", reason: "TIME_LIMIT" })));
    for (const [, to] of pairs) assert.equal(await troupe.get(Account, to).attempts(), 1);
    await Promise.all(pairs.map(pay));
    assert.deepEqual(await balances(pairs.flat()), [99, 101, 99, 101, 99, 101, 99, 101]);
  });
}

describe("on one node", { skip: lacksNodes }, () => {
  let http = "";
  useCluster(1, async () => `--http-listen ${(http = await freeAddress())}`);
  testAnyCluster(1);

  const metric = async (name: string) => {
    const text = await (await fetch(`http://${http}/metrics`)).text();
    return Number(new RegExp(`^${name} (\\S+)`, "m").exec(text)![1]);
  };

  // How many of them share a commit depends on the machine's speed, so test_transaction_workers.c checks that.
  test("each transaction of a hot entity sees the one before it", async () => {
    const payees = idsOf("h", 96);
    const commits = await metric("troupe_transaction_batches_total");
    const left = await Promise.all(payees.map((to) => troupe.get(Account, "hot").transfer({ to, cents: 1 })));
    assert.deepEqual(new Set(left), new Set(payees.map((_, i) => 99 - i)));
    const paid = await Promise.all(payees.map((id) => troupe.get(Account, id).balance()));
    assert.deepEqual(new Set(paid), new Set([101]));
    assert.equal(await troupe.get(Account, "hot").balance(), 4);
    assert.ok((await metric("troupe_transaction_batches_total")) > commits);
  });

  test("a key means the same transaction over RPC and HTTP, and no other one", async () => {
    const take = (ids: string[]) =>
      troupe.transaction((t) => ids.map((id) => t(Account, id).take({ cents: 1 })), { key: "both ways" });
    assert.deepEqual(await take(["w1", "w/2"]), [99, 99]);
    const calls = ["w1", "w/2"].map((id) => ({ kind: "account", id, method: "take", request: { cents: 1 } }));
    const response = await fetch(`http://${http}/v1/transaction`, {
      method: "POST",
      headers: { "Content-Type": "application/json", "Idempotency-Key": "both ways" },
      body: JSON.stringify({ calls }),
    });
    assert.deepEqual(await response.json(), { results: [99, 99] });
    assert.deepEqual(await take(["w1", "w3"]), [98, 99]);
  });

  test("the browser client runs transactions over HTTP and over a WebSocket", async (t) => {
    const page = new BrowserClient<{ account: typeof Account }>(`http://${http}`, { timeout: DEADLINE_MS });
    const send = t.mock.method(WebSocket.prototype, "send");
    t.after(() => page.close());
    const move = (id: string) =>
      page.transaction((t) => [t("account", id).add({ cents: 60 }), t("account", `${id}/x`).take({ cents: 60 })]);
    const ids = idsOf("b"); // all calls after the third use the WebSocket
    assert.deepEqual(await Promise.all(ids.map(move)), Array(ACCOUNTS).fill([160, 40]));
    await Promise.all(ids.map((id) => assert.rejects(move(id), { refusedBy: `account/${id}/x` })));
    assert.ok(send.mock.callCount() > 0);
    await troupe.get(Account, "poor").take({ cents: 100 });
    await assert.rejects(page.get("account", "b0").pass({ path: ["poor"] }), { refusedBy: "account/poor" });
  });
});

describe("on two nodes", { skip: lacksNodes }, () => {
  useCluster(2);
  testAnyCluster(2);

  test("money is conserved when a worker dies", () =>
    moveMoney("d", async (progress) => {
      await progress();
      process.kill(await troupe.get(Account, "d0").pid(), "SIGKILL");
      await progress();
    }));
});
