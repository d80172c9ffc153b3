// The workload on Node.js and PostgreSQL: one prepared statement per call, and one row per item. A transfer is
// a transaction of two prepared statements.
// Arguments: PORT DATABASE_URL
import { createServer } from "node:http";
import pg from "pg";
import type { Change, Fill, Transfer } from "./requests.ts";

const INCREMENT = "UPDATE counter SET n = n + 1 WHERE id = $1 RETURNING n";
const STATEMENTS = {
  create: "INSERT INTO counter VALUES ($1, 1) ON CONFLICT (id) DO UPDATE SET n = counter.n + 1 RETURNING n",
  increment: INCREMENT,
  change: `WITH changed AS (UPDATE item SET text = $3 WHERE id = $1 AND at = $2) ${INCREMENT}`,
  fill: "INSERT INTO item SELECT $1, $2 + i - 1, t FROM unnest($3::text[]) WITH ORDINALITY u(t, i)",
  count: "SELECT n FROM counter WHERE id = $1",
  open: "INSERT INTO account VALUES ($1, $2, 0) RETURNING cents AS n",
  debit: "UPDATE account SET cents = cents - $2, transfers = transfers + 1 WHERE id = $1 RETURNING transfers AS n",
  credit: "UPDATE account SET cents = cents + $2 WHERE id = $1",
  balance: "SELECT cents AS n FROM account WHERE id = $1",
  transfers: "SELECT transfers AS n FROM account WHERE id = $1",
};

const pool = new pg.Pool({ connectionString: process.argv[3], max: 16, idleTimeoutMillis: 0 });
await pool.query("CREATE TABLE counter (id text PRIMARY KEY, n int NOT NULL)");
await pool.query("CREATE TABLE item (id text, at int, text text, PRIMARY KEY (id, at))");
await pool.query("CREATE TABLE account (id text PRIMARY KEY, cents int CHECK (cents >= 0), transfers int NOT NULL)");

async function query(name: keyof typeof STATEMENTS, ...values: unknown[]) {
  const { rows } = await pool.query<{ n: number }>({ name, text: STATEMENTS[name], values });
  return rows[0]?.n;
}

async function transfer(from: string, { to, cents }: Transfer) {
  const client = await pool.connect();
  const update = (name: "debit" | "credit", id: string) =>
    client.query<{ n: number }>({ name, text: STATEMENTS[name], values: [id, cents] });
  try {
    await client.query("BEGIN");
    // Locking the rows in the order of their IDs prevents deadlocks.
    if (to < from) await update("credit", to);
    const { rows } = await update("debit", from);
    if (to >= from) await update("credit", to);
    await client.query("COMMIT");
    return rows[0]?.n;
  } catch (error) {
    await client.query("ROLLBACK");
    throw error;
  } finally {
    client.release();
  }
}

function callAccount(id: string, method: string, body: Transfer) {
  if (method === "transfer") return transfer(id, body);
  if (method === "open") return query("open", id, body.cents);
  return query(method === "balance" ? "balance" : "transfers", id);
}

async function call(path: string, json: string) {
  const [kind, id, method] = path.split("/").slice(3);
  const body = JSON.parse(json) as Change & Fill & Transfer;
  if (kind === "account") return callAccount(id!, method!, body);
  if (method === "fill") return query("fill", id, body.first, body.items);
  if (method === "count") return query("count", id);
  const n = await (kind !== "counter" ? query("change", id, body.at, body.text) : query("increment", id));
  return n ?? query("create", id);
}

createServer((request, response) => {
  let json = "";
  request.on("data", (part: Buffer) => (json += part.toString()));
  request.on("end", () => {
    call(request.url!, json).then(
      (n) => response.end(JSON.stringify(n ?? 0)),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });
}).listen(Number(process.argv[2]), "127.0.0.1");
