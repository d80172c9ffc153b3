// The workload on Node.js and PostgreSQL: one prepared statement per call, and one row per item.
// Arguments: PORT DATABASE_URL
import type { Change, Fill, Transfer } from "./requests.ts";
import { pool, serve } from "./serve-pg.ts";

const INCREMENT = "UPDATE counter SET n = n + 1 WHERE id = $1 RETURNING n";
const STATEMENTS = {
  create: "INSERT INTO counter VALUES ($1, 1) ON CONFLICT (id) DO UPDATE SET n = counter.n + 1 RETURNING n",
  insert: "INSERT INTO counter VALUES ($1, 1) RETURNING n",
  increment: INCREMENT,
  change: `WITH changed AS (UPDATE item SET text = $3 WHERE id = $1 AND at = $2) ${INCREMENT}`,
  fill: "INSERT INTO item SELECT $1, $2 + i - 1, t FROM unnest($3::text[]) WITH ORDINALITY u(t, i)",
  count: "SELECT n FROM counter WHERE id = $1",
  open: "INSERT INTO account VALUES ($1, $2, 0) RETURNING cents AS n",
  transfer: "SELECT transfer($1, $2, $3) AS n",
  balance: "SELECT cents AS n FROM account WHERE id = $1",
  transfers: "SELECT transfers AS n FROM account WHERE id = $1",
};

await pool.query("CREATE TABLE counter (id text PRIMARY KEY, n int NOT NULL)");
await pool.query("CREATE TABLE item (id text, at int, text text, PRIMARY KEY (id, at))");
await pool.query("CREATE TABLE account (id text PRIMARY KEY, cents int CHECK (cents >= 0), transfers int NOT NULL)");
// A function needs one round trip, and holds no lock across the network. Locking in ID order prevents deadlocks.
await pool.query(`CREATE FUNCTION transfer(payer text, payee text, amount int) RETURNS int LANGUAGE plpgsql AS $$
  DECLARE n int;
  BEGIN
    IF payee < payer THEN UPDATE account SET cents = cents + amount WHERE id = payee; END IF;
    UPDATE account SET cents = cents - amount, transfers = transfers + 1 WHERE id = payer RETURNING transfers INTO n;
    IF payee >= payer THEN UPDATE account SET cents = cents + amount WHERE id = payee; END IF;
    RETURN n;
  END $$`);

async function query(name: keyof typeof STATEMENTS, ...values: unknown[]) {
  const { rows } = await pool.query<{ n: number }>({ name, text: STATEMENTS[name], values });
  return rows[0]?.n;
}

function callAccount(id: string, method: string, body: Transfer) {
  if (method === "transfer") return query("transfer", id, body.to, body.cents);
  if (method === "open") return query("open", id, body.cents);
  return query(method === "balance" ? "balance" : "transfers", id);
}

serve(async ({ kind, id, method, json }) => {
  const body = json as Change & Fill & Transfer;
  if (kind === "account") return callAccount(id, method, body);
  if (method === "fill") return query("fill", id, body.first, body.items);
  if (method === "count" || method === "insert") return query(method, id);
  const n = await (kind !== "counter" ? query("change", id, body.at, body.text) : query("increment", id));
  return n ?? query("create", id);
});
