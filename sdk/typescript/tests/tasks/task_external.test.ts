/** A worker that the node did not start starts a process for its tasks. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Client } from "../../src/client/index.ts";
import { DEADLINE_MS, soon, until } from "../children.ts";
import { Cluster, lacksNodes, newFolder } from "../client_cluster.ts";

const MAIN = fileURLToPath(new URL("../../dist/worker/main.js", import.meta.url));

const app = (version: string) => `
  import { existsSync } from "node:fs";
  import { setTimeout as sleep } from "node:timers/promises";
  import { Entity, task } from "troupe";
  process.on("SIGTERM", () => console.log("stopping"));
  export const job = task(async (file, t) => {
    t.emit("${version}");
    while (!existsSync(file)) await sleep(20);
    t.emit(await t.ask(Desk, "other", { timeout: ${DEADLINE_MS} }).version());
  });
  export class Desk extends Entity {
    static calls = { begin: "durable", version: "read" };
    begin() { this.startTask(job, this.id); }
    version() { return "${version}"; }
  }`;

test("a reload and SIGTERM let running attempts finish", { skip: lacksNodes }, async (t) => {
  const cwd = newFolder();
  const socket = join(cwd, "workers");
  writeFileSync(join(cwd, "app.mjs"), app("old"));
  const env = { ...process.env, PWD: cwd, TROUPE_WORKER_SOCKET: socket };
  const worker = spawn(process.execPath, [MAIN, "--reconnect", "app.mjs"], { cwd, env, detached: true });
  const closed = once(worker, "close");
  let printed = "";
  for (const stream of [worker.stdout, worker.stderr]) stream.on("data", (data) => (printed += String(data)));
  t.after(() => worker.exitCode ?? process.kill(-worker.pid!, "SIGKILL"));
  const cluster = await Cluster.start(
    1,
    `--worker-listen ${socket} --worker-kinds desk --worker-wait 2m --worker-timeout 1m --lease-ttl 1m`,
    cwd,
  );
  t.after(() => cluster.stop());
  await using client = new Client(cluster.address, { timeout: DEADLINE_MS });

  /** Starts a task. Returns a function that lets it end, and returns its last update. */
  const begin = async (id: string) => {
    await client.call(`desk/${id}`, "begin");
    const watch = client.watch(`desk:${id}`, { tasks: true });
    const what = () => `output\n${printed}`;
    await until(async () => (await soon(watch.next(), what)).value?.task, "the first item");
    // Keep polling, because the node forgets a topic that nobody reads.
    const last = (async () => {
      for await (const { task } of watch) if (task?.ended) return [task.ended, task.attempt, ...task.output];
      return [];
    })();
    return () => {
      writeFileSync(join(cwd, id), "");
      return soon(last, what);
    };
  };

  const finishFirst = await begin("first");
  writeFileSync(join(cwd, "app.mjs"), app("new"));
  await promisify(execFile)("troupe", ["reload", "--node", cluster.address, "--timeout", "2m"], { cwd });
  const finishSecond = await begin("second");
  worker.kill("SIGTERM");
  await until(() => printed.includes("stopping"), "the signal");
  assert.deepEqual(await finishFirst(), ["ok", 1, "old", "new"]);
  assert.deepEqual(await finishSecond(), ["ok", 1, "new", "new"]);
  assert.deepEqual(await soon(closed, "the worker's exit"), [0, null]);
});
