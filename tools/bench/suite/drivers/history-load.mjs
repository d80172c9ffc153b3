// Calls one entity of apps/history.mjs. Argument: the node's address.
import { Client } from "troupe";
import "../apps/sampling.mjs";
import { inParallel, now, perSecond, quantile, serve, until } from "./support.mjs";

const IN_FLIGHT = 1000;

const sell = (client, kind) => client.call(`${kind}/1`, "sell", { seats: 1 });
const rate = (client, { kind, seconds }) => perSecond(IN_FLIGHT, seconds, () => sell(client, kind));

async function latency(client, { kind, seconds }) {
  const times = [];
  await perSecond(1, seconds, async () => {
    const began = now();
    await sell(client, kind);
    times.push(now() - began);
  });
  return quantile(times, 0.5);
}

async function fill(client, { kind, calls }) {
  let left = calls;
  await inParallel(IN_FLIGHT, async () => {
    while (left-- > 0) await sell(client, kind);
  });
}

// Returns how many calls have no record.
async function unrecorded(client, { kind }) {
  const sold = await sell(client, kind);
  return sold - (await client.call(`${kind}/1`, "$history", { limit: 0 })).newest;
}

const sampled = (client) => until("the worker has exported a span", () => client.call("plain/1", "spans"));

await serve(new Client(process.argv[2], { timeout: 60_000 }), { rate, latency, fill, unrecorded, sampled });
