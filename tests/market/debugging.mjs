// The walk of docs/guides/debugging.md. In a copy of the market, a price change reaches paid orders, and their refunds
// fail later. The dashboard must lead from its first page to the call that did it in four clicks.
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { freePort } from "../../sdk/typescript/tests/ports.mjs";
import { forDocs, open, picture } from "../web/browser.mjs";
import { run, test, until } from "../web/harness.mjs";
import { Crowd } from "./buyers.mjs";
import { copyMarket, launch, startStandIns } from "./project.mjs";

const TOKEN = randomBytes(16).toString("hex");

// A release that lets members change prices. Each row has a file, a place in it, and the text to insert before that.
const RELEASE = [
  ["gig", "notFound, policy", "keepHistory, "],
  ["gig", "open: internal", `setPrice: "durable",\n`],
  ["gig", `orderOf: "member"`, `setPrice: "member", `],
  ["gig", "unlist(): void", `static history = keepHistory({ requests: ["cents"] });
    async setPrice({ cents }: { cents: number }) {
      this.cents = cents;
      for (const { value: order } of await this.orders.first(SEATS_MAX)) this.send(Order, order).reprice({ cents });
    }\n`],
  ["order", "open: internal", "reprice: internal,\n"],
  ["order", "details(): Ticket", "reprice({ cents }: { cents: number }) { this.ticket.gig.cents = cents; }\n"], // the bug
  ["order", "payment }, { done: this.refunded", "cents: this.ticket.gig.cents, "],
  ["payments", "payment }: { payment: string }", "cents, "],
  ["payments", "payment: string }", "cents: number; "],
  ["payments", "payment }, { secret", "cents, "],
];

async function deploy() {
  const cwd = copyMarket("market");
  for (const [name, place, addition] of RELEASE) {
    const file = path.join(cwd, `kinds/${name}.ts`);
    const text = fs.readFileSync(file, "utf8");
    assert.ok(text.includes(place), `${file} has no "${place}"`);
    fs.writeFileSync(file, text.replace(place, addition + place));
  }
  const rules = "version 2\nbind visitor @anybody\nallow visitor * @policy\n";
  fs.writeFileSync(`${cwd}/acl`, `${rules}bind operate oscar\ntoken ${createHash("sha256").update(TOKEN).digest("hex")} oscar\n`);
  const address = `127.0.0.1:${await freePort()}`;
  const variables = {
    ...(await startStandIns(cwd, `http://${address}`, 0)),
    TROUPE_NAME: "node-1", TROUPE_ACL: `${cwd}/acl`, TROUPE_HTTP_LISTEN: address, TROUPE_LISTEN: "127.0.0.1:0",
    TROUPE_PROBE_LISTEN: "127.0.0.1:0", TROUPE_PEER_LISTEN: "127.0.0.1:0", TROUPE_GOSSIP_LISTEN: "127.0.0.1:0",
    TROUPE_WORKER_COPIES: "1", TROUPE_WORKER_WAIT: "2m", TROUPE_WORKER_TIMEOUT: "1m", TROUPE_LEASE_TTL: "30s",
    TROUPE_SLOW_CALL: "0", TROUPE_SLOW_COMMIT: "0", TROUPE_STOP_LINGER: "0", TROUPE_TASK_GRACE: "0",
  };
  const node = launch("node", ["troupe", "start", "app.ts"], { cwd, variables });
  await node.until(() => fetch(`http://${address}/readyz`).then(async (reply) => (await reply.text(), reply.ok), () => false), "the node is ready");
  return Crowd.gather(variables, { buyers: 0, gigs: 0 });
}

async function causeIncident(crowd) {
  const olga = crowd.person("olga");
  await olga.call("org/cellar", "create", { name: "Blue Cellar" });
  const listing = { title: "Midnight Jazz", startsAt: Date.now() + 86_400_000, cents: 2500, seats: 20 };
  const gig = await olga.call("org/cellar", "announce", listing);
  await Promise.all(["ann", "ben"].map(async (name, i) => {
    const buyer = crowd.person(name);
    const order = await buyer.call(`gig/${gig}`, "checkout", { seat: i + 1 });
    const details = () => buyer.call(`order/${order}`, "details");
    const payUrl = await until(async () => (await details()).payUrl, "the payment exists");
    await fetch(payUrl, { method: "POST", body: new URLSearchParams({ card: "good" }), redirect: "manual" });
    await until(async () => (await details()).status === "paid", "the order is paid");
  }));
  await assert.rejects(olga.call(`gig/${gig}`, "checkout", { seat: 1 }), { status: "ALREADY_EXISTS" });
  await olga.call(`gig/${gig}`, "set_price", { cents: 4000 });
  await olga.call("org/cellar", "call_off", { gig });
  return gig;
}

test("four_clicks_lead_from_a_failed_refund_to_the_price_change", async () => {
  const crowd = await deploy();
  const gig = await causeIncident(crowd);
  const page = await open(`${crowd.url}/_troupe/`);
  page.setDefaultTimeout(90_000);
  await page.getByLabel("Your token").fill(TOKEN);
  await page.keyboard.press("Enter");
  const records = page.getByRole("region", { name: "History" }).locator("ol > li");

  const failure = page.getByRole("region", { name: "Failures" }).getByRole("row", { name: "exceeds the charge" });
  await failure.waitFor();
  await page.getByRole("region", { name: "Kinds" }).waitFor();
  await forDocs(page, "application", 900);
  await failure.getByRole("link", { name: "Error in order.refundPayment" }).click(); // 1

  await page.getByRole("region", { name: "Examples" }).getByRole("link", { name: /^order\// }).first().click(); // 2
  await records.getByRole("heading", { name: "webhook" }).first().waitFor();
  const history = (await records.allTextContents()).join("\n");
  assert.match(history, /\[redacted\]/);
  assert.doesNotMatch(history, /\/pay\?id=|[0-9a-f]{64}/, "the payment link and the signature are not kept");
  await picture(page, "dashboard-order");

  await page.getByRole("button", { name: "cents", exact: true }).click(); // 3
  const reprice = records.first().filter({ hasText: /^reprice.*by olga.*2500 → 4000/ });
  await reprice.waitFor();
  await forDocs(page, "entity", 720);

  await reprice.getByRole("link", { name: `gig/${gig}` }).click(); // 4
  const cause = await records.filter({ hasText: "sent reprice" }).textContent();
  assert.match(cause, /^set_price.*by olga.*\/cents +2500 → 4000.*request {"cents":4000}/);
  assert.deepEqual(page.complaints, []);
}, { timeoutMs: 400_000 });

await run();
