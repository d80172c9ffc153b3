// Measures tasks through the Node.js client. Argument: the node's address.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "troupe";
import { inParallel, now, quantile, serve, until } from "./support.mjs";

const PENDING_MAX = 8; // per entity
const POLLERS = 20;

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
  return (count * 1000) / (now() - began);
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
  const [saves, starts, aborts] = [[], [], []];
  const call = async (method) => {
    await sleep(15); // lets earlier commits end
    const began = now();
    await client.call("job/one", method);
    return { began, took: now() - began };
  };
  let halted;
  for (let i = 0; i <= seconds * 20; i++) {
    saves.push((await call("save")).took);
    const [first, { began }] = await Promise.all([watch.next((task) => task.output.length > 0), call("begin")]);
    starts.push(first.at - began);
    if (halted) aborts.push(first.task.output[0] - halted.began);
    halted = await call("halt");
    await watch.next((task) => task.ended);
  }
  watch.close();
  return { commit: quantile(saves, 0.5), start: quantile(starts, 0.5), abort: quantile(aborts, 0.5) };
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
  return quantile(delays, 0.99);
}

await serve(new Client(process.argv[2], { timeout: 120_000 }), { rate, latency, delay });
