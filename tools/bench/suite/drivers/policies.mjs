// Calls the kinds of apps/policies.mjs as several users. Arguments: the node's address, and a token.
import assert from "node:assert/strict";
import { Client } from "troupe";
import { inParallel, now, serve } from "./support.mjs";

const USERS = 16;
const IN_FLIGHT = 256;
const DENIALS_PER_USER = 100; // more would be throttled

const userOf = (i) => `user${i % USERS}`;

async function assign(client, { kind }) {
  await inParallel(USERS, (i) => client.asUser(userOf(i)).call(`${kind}/${userOf(i)}`, "assign"));
}

async function rate(client, { kind, method, seconds }) {
  const began = now();
  let calls = 0;
  await inParallel(IN_FLIGHT, async (i) => {
    const user = client.asUser(userOf(i));
    const entity = `${kind}/${userOf(i)}`;
    for (; now() < began + 1000 * seconds; calls++) await user.call(entity, method);
  });
  return (1000 * calls) / (now() - began);
}

async function missing(client, { prefix, ids }) {
  let next = 0;
  await inParallel(IN_FLIGHT, async () => {
    for (let i = next++; i < ids; i = next++) {
      const user = client.asUser(`${prefix}-${Math.floor(i / DENIALS_PER_USER)}`);
      const call = user.call(`own/${prefix}-${i}`, i % 2 === 0 ? "add" : "$view");
      await assert.rejects(call, { status: "PERMISSION_DENIED" });
    }
  });
}

await serve(new Client(process.argv[2], { token: process.argv[3], timeout: 60_000 }), { assign, rate, missing });
