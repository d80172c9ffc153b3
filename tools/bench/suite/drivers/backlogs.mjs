// Calls one busy entity of apps/shops.mjs through the Node.js client. Argument: the node's address.
import assert from "node:assert/strict";
import { Client } from "troupe";
import { inParallel, now, serve, until } from "./support.mjs";

const IN_FLIGHT = 256;
const PAGE = 1000;

async function callMany(count, call) {
  let next = 0;
  await inParallel(IN_FLIGHT, async () => {
    while (next < count) await call(next++);
  });
}

async function seconds(body) {
  const began = now();
  await body();
  return (now() - began) / 1000;
}

const reaches = (client, entity, method, count) =>
  until(`${entity} has ${count}`, async () => (await client.call(entity, method)) === count);

async function plain(client, { id, calls }) {
  const took = await seconds(() => callMany(calls, () => client.call(`counter/${id}`, "add")));
  assert.equal(await client.call(`counter/${id}`, "get"), calls);
  return calls / took;
}

// A sale counts when its message, and its task's result, have arrived.
async function sell(client, { id, calls, withTask }) {
  const took = await seconds(async () => {
    await callMany(calls, (i) => client.call(`shop/${id}`, "sell", { label: String(i), withTask }));
    await reaches(client, `counter/${id}`, "get", calls);
    await reaches(client, `shop/${id}`, "finished", withTask ? calls : 0);
  });
  return calls / took;
}

async function fan(client, { id, calls }) {
  const direct = await seconds(() => callMany(calls, (i) => client.call(`counter/${id}-direct-${i}`, "add")));
  const outward = await seconds(async () => {
    await client.call(`shop/${id}`, "tell", { prefix: `${id}-out`, count: calls });
    await reaches(client, `counter/${id}-out-${calls - 1}`, "get", 1);
  });
  await callMany(calls, (i) => reaches(client, `counter/${id}-out-${i}`, "get", 1));
  const inward = await seconds(async () => {
    await callMany(calls, (i) => client.call(`counter/${id}-in-${i}`, "pass", { to: id }));
    await reaches(client, `counter/${id}`, "get", calls);
  });
  return { direct, outward, inward };
}

async function fill(client, { id, method, count }) {
  for (let from = 0; from < count; from += PAGE) await client.call(`shop/${id}`, method, { from, count: PAGE });
}

// Each call replaces one reminder, so the backlog keeps its size.
const replace = (client, { id, calls }) =>
  callMany(calls, (i) => client.call(`shop/${id}`, "hold", { label: String(i % PAGE) }));

const call = (client, { id, method, expected }) =>
  seconds(async () => assert.equal(await client.call(`shop/${id}`, method), expected));

await serve(new Client(process.argv[2], { timeout: 120_000 }), { plain, sell, fan, fill, replace, call });
