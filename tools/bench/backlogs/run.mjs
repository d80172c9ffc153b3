#!/usr/bin/env node
// The backlog benchmark: one busy TypeScript entity on one node. Each case has a new node, and its own baseline.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { folder, inParallel, now, printFigures, start, stopAll, until } from "../tasks/support.mjs";

const USAGE = `usage: tools/bench/backlogs/run.mjs BUILD [rate|cost|fan|load]... [--rounds N] [--store URL]

  --rounds N   default: 3
  --store URL  an empty PostgreSQL database; needs psql (default: SQLite in $TMPDIR, which should be on a disk)`;
const [CALLS, IN_FLIGHT, SMALL, LARGE, UNLOADED_MS] = [10_000, 256, 1000, 100_000, 5000];

const options = { rounds: { type: "string", default: "3" }, store: { type: "string" } };
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const [build, ...chosen] = positionals;

async function openNode(id) {
  const sdk = path.resolve(build, "share/troupe/typescript/dist");
  const ready = path.join(folder, `${id}.ready`);
  const app = fileURLToPath(new URL("app.mjs", import.meta.url));
  const { pid } = start(path.resolve(build, "bin/troupe-node"), [
    ...["--store", values.store ?? `sqlite:${id}.db`, "--ready-file", ready, "--log-level", "error"],
    ...["--worker", `node '${sdk}/worker/main.js' '${app}'`, "--worker-copies", "1"],
    ...["--guardian", "off", "--warm-entities", "0", "--stop-linger", "0", "--task-grace", "0"],
    ...["--listen", "--peer-listen", "--gossip-listen"].flatMap((option) => [option, "127.0.0.1:0"]),
  ]);
  await until("the node is ready", () => fs.existsSync(ready));
  const { Client } = await import(path.join(sdk, "entry.js"));
  return { pid, client: new Client(fs.readFileSync(ready, "utf8").trim(), { timeout: 120_000 }) };
}

/* ---- measuring ---- */

async function callMany(count, call) {
  let next = 0;
  await inParallel(IN_FLIGHT, async () => {
    while (next < count) await call(next++);
  });
}

async function time(body) {
  const began = now();
  await body();
  return now() - began;
}

const cpuNs = (pid) =>
  fs
    .readdirSync(`/proc/${pid}/task`)
    .reduce((sum, thread) => sum + parseInt(fs.readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8")), 0);
const memoryMiB = (pid) => /RssAnon:\s*(\d+)/.exec(fs.readFileSync(`/proc/${pid}/status`, "utf8"))[1] / 1024;
const walBytes = () => Number(execFileSync("psql", [values.store, "-Atc", "select pg_current_wal_lsn() - '0/0'"]));

async function fill(client, entity, method, count) {
  for (let from = 0; from < count; from += SMALL) await client.call(entity, method, { from, count: SMALL });
}

const reaches = (client, entity, method, count) =>
  until(`${entity} has ${count}`, async () => (await client.call(entity, method)) === count);

/* ---- cases ---- */

// A sale counts when its message, and its task's result, have arrived.
async function rate({ client }, id) {
  const sell = (name, withTask) =>
    time(async () => {
      await callMany(CALLS, (i) => client.call(`shop/${name}`, "sell", { label: String(i), withTask }));
      await reaches(client, `counter/${name}`, "get", CALLS);
      await reaches(client, `shop/${name}`, "finished", withTask ? CALLS : 0);
    });
  await sell(`${id}-warm`, true);
  const plain = await time(() => callMany(CALLS, () => client.call(`counter/${id}`, "add")));
  const [sends, tasks] = [await sell(`${id}-sends`, false), await sell(`${id}-tasks`, true)];
  return {
    "plain calls/s": (CALLS * 1000) / plain,
    "calls that send and remind, ratio": plain / sends,
    "the same with a task, ratio": plain / tasks,
  };
}

// Each call replaces one reminder, so the backlog keeps its size.
async function cost({ client, pid }, id) {
  const measure = async (name, count) => {
    await fill(client, `shop/${name}`, "holdMany", count);
    const [cpu, wal] = [cpuNs(pid), values.store && walBytes()];
    await callMany(CALLS, (i) => client.call(`shop/${name}`, "hold", { label: String(i % SMALL) }));
    const cpuUs = (cpuNs(pid) - cpu) / CALLS / 1000;
    return { cpuUs, wal: values.store && (walBytes() - wal) / CALLS, memory: memoryMiB(pid) };
  };
  await measure(`${id}-warm`, SMALL);
  const [small, large] = [await measure(`${id}-small`, SMALL), await measure(`${id}-large`, LARGE)];
  const figures = {};
  for (const [key, name] of Object.entries({ cpuUs: "node CPU/call, µs", wal: "WAL/call, bytes", memory: "node memory, MiB" })) {
    if (small[key] === undefined) continue;
    figures[`${name}, 1,000`] = small[key];
    figures[`${name}, 100,000`] = large[key];
    figures[`${name}, ratio`] = large[key] / small[key];
  }
  return figures;
}

async function fan({ client }, id) {
  const addToEach = (prefix) => callMany(CALLS, (i) => client.call(`counter/${prefix}-${i}`, "add"));
  await addToEach(`${id}-warm`);
  const direct = await time(() => addToEach(`${id}-direct`));
  const out = await time(async () => {
    await client.call(`shop/${id}`, "tell", { prefix: `${id}-out`, count: CALLS });
    await reaches(client, `counter/${id}-out-${CALLS - 1}`, "get", 1);
  });
  await callMany(CALLS, (i) => reaches(client, `counter/${id}-out-${i}`, "get", 1));
  const inward = await time(async () => {
    await callMany(CALLS, (i) => client.call(`counter/${id}-in-${i}`, "pass", { to: id }));
    await reaches(client, `counter/${id}`, "get", CALLS);
  });
  return { "10,000 direct calls, ms": direct, "10,000 recipients, ratio": out / direct, "10,000 senders, ratio": inward / direct };
}

async function load({ client }, id) {
  await fill(client, `shop/${id}-plans`, "holdMany", LARGE);
  await fill(client, `shop/${id}-entries`, "store", LARGE);
  await sleep(UNLOADED_MS);
  const entries = await time(async () => assert.equal(await client.call(`shop/${id}-entries`, "readAll"), LARGE));
  const plans = await time(() => client.call(`shop/${id}-plans`, "finished"));
  return { "load 100,000 reminders, ms": plans, "the same against a table's read, ratio": plans / entries };
}

const cases = { rate, cost, fan, load };
if (!build || !(values.rounds > 0) || chosen.some((name) => !(name in cases))) {
  console.error(USAGE);
  process.exit(2);
}
const figures = {};
for (let round = 0; round < values.rounds; round++) {
  for (const name of chosen.length > 0 ? chosen : Object.keys(cases)) {
    const id = `${name}-${round}-${process.pid}`;
    const node = await openNode(id);
    for (const [figure, value] of Object.entries(await cases[name](node, id))) (figures[figure] ??= []).push(value);
    await node.client.close();
    await stopAll();
  }
}
printFigures(figures);
