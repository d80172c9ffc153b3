// Writes and queries the kinds of apps/indexes.mjs. Arguments: the node's address, and the database's URL.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import { Client } from "troupe";
import { inParallel, now, perSecond, quantile, serve, until } from "./support.mjs";

const IN_FLIGHT = 256;
const PAGE = 20;
const PAGE_SQL = `SELECT id, title, free FROM gigs WHERE city = $1 ORDER BY starts, id LIMIT ${PAGE}`;

const pool = new pg.Pool({ connectionString: process.argv[3], max: 16, idleTimeoutMillis: 0 });
const random = (n) => Math.floor(Math.random() * n);

// Each entity is in `rows` of the groups.
async function fill(client, { kind, entities, groups, rows = 1 }) {
  let next = 0;
  await inParallel(IN_FLIGHT, async () => {
    for (let i = next++; i < entities; i = next++) {
      const cities = Array.from({ length: rows }, (_, row) => `c${(i * rows + row) % groups}`);
      await client.call(`${kind}/${i}`, "place", { cities, starts: i });
    }
  });
}

function writes(client, { kind, method, entities, seconds }) {
  return perSecond(IN_FLIGHT, seconds, () => client.call(`${kind}/${random(entities)}`, method));
}

function pages(client, { sql, groups, callers, seconds }) {
  return perSecond(callers, seconds, async () => {
    const eq = `c${random(groups)}`;
    const page = await (sql ? pool.query(PAGE_SQL, [eq]) : client.query("gig", "byCity", { eq, limit: PAGE }));
    assert.equal(page.rows.length, PAGE);
  });
}

// For each group: the `free` of its first row in each page, and when that page came.
const seen = [];

async function watch(client, { groups }) {
  void inParallel(groups, async (i) => {
    seen[i] = [];
    for await (const page of client.watchQuery("gig", "byCity", { eq: `c${i}`, limit: PAGE })) {
      seen[i].push({ free: page.rows[0].value.free, at: now() });
    }
  });
  await until("all queries have a page", () => seen.every((pages) => pages.length > 0));
}

// Changes each group once per second. Returns the p99 of the time from a reply to the page that shows it.
async function delay(client, { groups, seconds }) {
  const delays = await inParallel(groups * seconds, async (n) => {
    const i = n % groups;
    await sleep((1000 * n) / groups);
    const free = await client.call(`gig/${i}`, "sell");
    const replied = now();
    const arrival = () => seen[i].find((page) => page.free <= free)?.at;
    await until("a page shows the change", arrival);
    return arrival() - replied;
  });
  return quantile(delays, 0.99);
}

await serve(new Client(process.argv[2], { timeout: 60_000 }), { fill, writes, pages, watch, delay });
