// Measures tasks on one node with SQLite, through the Node.js client.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { folder, inParallel, now, quantile, start, until } from "./support.mjs";

const PENDING_MAX = 8; // per entity
const POLLERS = 20;
const here = path.dirname(fileURLToPath(import.meta.url));

// Each task is started by a client's call, and counts when `done` has received its result.
async function rate(client, { entities, seconds }) {
  const began = now();
  const goesOn = () => now() - began < seconds * 1000;
  let count = 0;
  await inParallel(entities, async (i) => {
    while (goesOn()) {
      let pending = await client.call(`job/${i}`, "run");
      count++;
      while (pending >= PENDING_MAX && goesOn()) {
        await sleep(entities / 4); // shorter than the backlog lasts; frequent polls would cost more than the tasks
        pending = await client.call(`job/${i}`, "pending");
      }
    }
  });
  await inParallel(POLLERS, async (first) => {
    for (let i = first; i < entities; i += POLLERS)
      await until("tasks end", async () => (await client.call(`job/${i}`, "pending")) === 0);
  });
  return { "empty tasks/s": (count * 1000) / (now() - began) };
}

async function watchTasks(client, id) {
  const watch = client.watch(`job:${id}`, { tasks: true });
  await watch.begun();
  const next = async (condition = () => true) => {
    for (;;) {
      const { task } = (await watch.next()).value;
      if (task && condition(task)) return { task, at: now() };
    }
  };
  return { next, close: () => watch.close() };
}

async function latency(client, { seconds }) {
  const watch = await watchTasks(client, "one");
  const [reads, saves, starts, aborts] = [[], [], [], []];
  const call = async (method) => {
    await sleep(15); // lets earlier commits end
    const began = now();
    await client.call("job/one", method);
    return { began, took: now() - began };
  };
  let halted;
  for (let i = 0; i <= seconds * 10; i++) {
    reads.push((await call("pending")).took);
    saves.push((await call("save")).took);
    const [first, { began }] = await Promise.all([watch.next((task) => task.output.length > 0), call("begin")]);
    starts.push(first.at - began);
    if (halted) aborts.push(first.task.output[0] - halted.began);
    halted = await call("halt");
    await watch.next((task) => task.ended);
  }
  watch.close();
  return {
    "call without a commit, ms": quantile(reads, 0.5),
    "call with one commit, ms": quantile(saves, 0.5),
    "start to first output, ms": quantile(starts, 0.5),
    "cancel to abort, ms": quantile(aborts, 0.5),
  };
}

async function delay(client, { streams, seconds }) {
  const count = Math.ceil(seconds * 50);
  const delays = [];
  await inParallel(streams, async (i) => {
    const watch = await watchTasks(client, `stream-${i}`);
    await sleep(i);
    const started = client.call(`job/stream-${i}`, "stream", { count });
    for (let seen = 0, ended = false; !ended;) {
      const { task, at } = await watch.next();
      while (seen < task.output.length) delays.push(at - task.output[seen++]);
      ended = task.ended;
    }
    await started;
    watch.close();
  });
  assert.equal(delays.length, streams * count, "not every token has arrived");
  return { "token delay, median ms": quantile(delays, 0.5), "token delay, p99 ms": quantile(delays, 0.99) };
}

export async function openTroupe(build, language) {
  const sdk = path.join(build, "share/troupe/typescript/dist");
  const ready = path.join(folder, `${language}.ready`);
  const worker =
    language === "python" ? `python3 -m troupe '${here}/app.py'` : `node '${sdk}/worker/main.js' '${here}/app.mjs'`;
  const ports = ["--listen", "--peer-listen", "--gossip-listen"].flatMap((option) => [option, "127.0.0.1:0"]);
  start(
    path.join(build, "bin/troupe-node"),
    [
      "--store",
      `sqlite:${language}.db`,
      "--worker",
      worker,
      "--worker-copies",
      "1",
      "--ready-file",
      ready,
      "--log-level",
      "error",
      "--stop-linger",
      "0",
      "--task-grace",
      "0",
      ...ports,
    ],
    { PYTHONPATH: path.join(here, "../../../sdk/python/src"), PYTHONPYCACHEPREFIX: folder },
  );
  await until("the node is ready", () => fs.existsSync(ready));
  const { Client } = await import(path.join(sdk, "entry.js"));
  const client = new Client(fs.readFileSync(ready, "utf8").trim(), { timeout: 120_000 });
  return { name: language, client, cases: { rate, latency, delay } };
}
