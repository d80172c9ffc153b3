// The checkout of apps/market on Node.js and PostgreSQL. It reads the users' tokens from the file `acl`.
// Arguments: PORT DATABASE_URL
//
// A checkout is one prepared statement, so it takes one round trip and holds no lock across the network. It locks the
// seat and the buyer, but not the gig: calling a gig off would update its seats. Nobody watches, so it sends no events.
import { createHash, randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import pg from "pg";
import { type Call, pool, Refusal, serve } from "./serve-pg.ts";

const { MARKET_URL, PAYMENTS_URL, PAYMENTS_KEY } = process.env;

await pool.query(`
  CREATE TABLE org (id text PRIMARY KEY, name text NOT NULL, member text NOT NULL);
  CREATE TABLE gig (id text PRIMARY KEY, org text NOT NULL REFERENCES org, title text NOT NULL,
    starts_at timestamptz NOT NULL, cents int NOT NULL);
  CREATE TABLE seat (gig text REFERENCES gig, number int, status text NOT NULL DEFAULT 'free', order_id text,
    PRIMARY KEY (gig, number));
  CREATE TABLE buyer (id text PRIMARY KEY, holds int NOT NULL, is_closing boolean NOT NULL DEFAULT false,
    CONSTRAINT may_hold CHECK (holds <= 4 AND (holds = 0 OR NOT is_closing)));
  CREATE TABLE orders (id text PRIMARY KEY, gig text NOT NULL, seat int NOT NULL, buyer text NOT NULL,
    status text NOT NULL, held_until timestamptz NOT NULL, pay_url text);
  CREATE INDEX ON orders (buyer, id);
  CREATE INDEX ON orders (held_until) WHERE status = 'held';
  CREATE TABLE payment_job (order_id text PRIMARY KEY, cents int NOT NULL, title text NOT NULL,
    retry_at timestamptz NOT NULL)`);

const STATEMENTS = {
  create: "INSERT INTO org VALUES ($1, $2, $3)",
  announce: `
    WITH listed AS (
      INSERT INTO gig SELECT $1, id, $4, to_timestamp($5 / 1000.0), $6 FROM org WHERE id = $2 AND member = $3
      RETURNING id)
    INSERT INTO seat SELECT id, generate_series(1, $7) FROM listed`,
  checkout: `
    WITH wanted AS (
      SELECT title, cents, starts_at > now() AND status <> 'off' AS is_on_sale
        FROM gig JOIN seat ON seat.gig = gig.id WHERE gig.id = $1 AND number = $2),
    held AS (
      UPDATE seat SET status = 'held', order_id = $3 FROM wanted
       WHERE gig = $1 AND number = $2 AND status = 'free' AND is_on_sale RETURNING title, cents),
    counted AS (
      INSERT INTO buyer SELECT $4, 1 FROM held ON CONFLICT (id) DO UPDATE SET holds = buyer.holds + 1),
    ordered AS (
      INSERT INTO orders SELECT $3, $1, $2, $4, 'held', now() + interval '15 min' FROM held),
    queued AS (
      INSERT INTO payment_job SELECT $3, cents, title, now() + interval '20 s' FROM held)
    SELECT *, EXISTS (SELECT FROM held) AS is_held FROM wanted`,
  created: `
    WITH done AS (DELETE FROM payment_job WHERE order_id = $1)
    UPDATE orders SET pay_url = $2 WHERE id = $1 AND status = 'held'`,
  retry: "UPDATE payment_job SET retry_at = now() + interval '20 s' WHERE retry_at < now() RETURNING *",
  expire: `
    WITH expired AS (
      UPDATE orders SET status = 'released' WHERE status = 'held' AND held_until < now() RETURNING *),
    freed AS (
      UPDATE seat SET status = 'free', order_id = NULL FROM expired e WHERE (seat.gig, number) = (e.gig, e.seat))
    UPDATE buyer SET holds = holds - n FROM (SELECT buyer AS id, count(*) AS n FROM expired GROUP BY 1) e
     WHERE buyer.id = e.id`,
  ticket: `SELECT seat, status, pay_url AS "payUrl" FROM orders WHERE id = $1 AND buyer = $2`,
};

async function query<Row extends object>(name: keyof typeof STATEMENTS, ...values: unknown[]) {
  return (await pool.query<Row>({ name, text: STATEMENTS[name], values })).rows;
}

const tokens = readFileSync("acl", "utf8").matchAll(/^token (\w+) (.+)$/gm);
const users = new Map([...tokens].map(([, hash, user]) => [hash, user]));

const newId = () => Date.now().toString(36).padStart(9, "0") + randomBytes(12).toString("hex");

interface Price {
  title: string;
  cents: number;
}

/** Runs after the reply. If it fails, or the process dies, the job's row causes another attempt. */
async function createPayment(order: string, { cents, title }: Price) {
  const callbackUrl = `${MARKET_URL}/v1/call/order/${order}/webhook`;
  const response = await fetch(`${PAYMENTS_URL}/payments`, {
    method: "POST",
    headers: { "Content-Type": "application/json", Authorization: `Bearer ${PAYMENTS_KEY}`, "Idempotency-Key": order },
    body: JSON.stringify({ reference: order, cents, title, callbackUrl, returnUrl: `${MARKET_URL}/tickets/${order}` }),
    signal: AbortSignal.timeout(20_000),
  });
  if (!response.ok) throw new Error(`the provider answered ${response.status}`);
  await query("created", order, ((await response.json()) as { url: string }).url);
}

async function checkout(gig: string, seat: number, user: string) {
  if (!Number.isInteger(seat) || seat < 1) return new Refusal(400, "The seat must be a positive integer.");
  const order = newId();
  try {
    const [found] = await query<Price & { is_on_sale: boolean; is_held: boolean }>("checkout", gig, seat, order, user);
    if (!found) return new Refusal(404, "There is no such seat.");
    if (!found.is_on_sale) return new Refusal(400, "This gig is no longer on sale.");
    if (!found.is_held) return new Refusal(409, `Seat ${seat} is taken. Please choose another.`);
    createPayment(order, found).catch(console.error);
    return order;
  } catch (error) {
    if (!(error instanceof pg.DatabaseError) || error.constraint !== "may_hold") throw error;
    return new Refusal(400, "You cannot hold another seat.");
  }
}

async function sweep() {
  await query("expire");
  const jobs = await query<Price & { order_id: string }>("retry");
  await Promise.all(jobs.map((job) => createPayment(job.order_id, job)));
}

async function handle({ id, method, json, authorization }: Call) {
  const user = users.get(createHash("sha256").update(authorization.slice("Bearer ".length)).digest("hex"));
  if (!user) return new Refusal(401, "The token is unknown.");
  const body = json as Price & { seat: number; name: string; startsAt: number; seats: number };
  if (method === "checkout") return checkout(id, body.seat, user);
  if (method === "details") return (await query("ticket", id, user))[0];
  if (method === "create") return query("create", id, body.name, user);
  const gig = newId();
  await query("announce", gig, id, user, body.title, body.startsAt, body.cents, body.seats);
  return gig;
}

setInterval(() => void sweep().catch(console.error), 1000);
serve(handle);
