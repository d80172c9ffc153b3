// Buyers for the market at any address, and the records that checker.mjs compares. It needs only Node.js.
//
//     const crowd = await Crowd.gather(readEnvironment("stand-ins.env"), { buyers: 20 });
//     crowd.start();
//     … faults …
//     await crowd.callOff();
//     console.log(await crowd.finish());   // throws unless seats, tickets, ledger and provider agree
//
// As a program: `node buyers.mjs ENV-FILE [--url URL] [--stand-ins URL] [--buyers N]`. It prints "buying" once the buyers
// run, and finishes when its standard input ends. The line "call-off" calls a gig off. Exit code 0: all agrees.
import assert from "node:assert/strict";
import { createHash, randomInt, randomUUID } from "node:crypto";
import fs from "node:fs";
import http from "node:http";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { disagreements } from "./checker.mjs";

const CALL_MS = 90_000; // a call that has no answer by then fails the test
const RETRIED = ["UNAVAILABLE", "UNKNOWN", "ABORTED", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED", "CANCELLED"];

// Returns the variables in the file that the stand-ins write.
export function readEnvironment(file) {
  const lines = fs.readFileSync(file, "utf8").trim().split("\n");
  return Object.fromEntries(lines.map((line) => line.split(/=(.*)/, 2)));
}

const postForm = (url, fields) => fetch(url, { method: "POST", body: new URLSearchParams(fields), redirect: "manual" });

const sendOnce = (url, options) => fetch(url, { ...options, signal: AbortSignal.timeout(8000) });

// With thousands of connections, `fetch` would take more CPU than the nodes.
const agent = new http.Agent({ keepAlive: true });
const sendInCrowd = (url, { body, ...options }) =>
  new Promise((resolve, reject) => {
    const answer = (response) => resolve({ ok: response.statusCode === 200, json: () => json(response) });
    http.request(url, { ...options, agent, signal: AbortSignal.timeout(30_000) }, answer).on("error", reject).end(body);
  });

// Sends a request to a node, with retries under one idempotency key. Throws an error with the `status` of a refusal.
// `url` may be a function that chooses the node for each attempt. `retried` counts the retries by their cause.
export async function request(url, { body, token, retried = {}, send = sendOnce } = {}) {
  const headers = { "Content-Type": "application/json", "Idempotency-Key": randomUUID() };
  const deadline = Date.now() + CALL_MS;
  for (let attempt = 0; ; attempt++) {
    let problem;
    try {
      if (token) headers.Authorization = `Bearer ${await token()}`;
      const options = { method: body ? "POST" : "GET", body: JSON.stringify(body), headers };
      const response = await send(typeof url === "function" ? url() : url, options);
      if (response.ok) return await response.json();
      problem = await response.json();
    } catch (error) {
      problem = { title: "UNAVAILABLE", detail: String(error.cause ?? error) };
    }
    if (!RETRIED.includes(problem.title) || Date.now() > deadline) {
      const { title: status, reason, detail } = problem;
      throw Object.assign(new Error(`${url}: ${status}: ${detail}`), { status, reason });
    }
    const isRefusal = problem.title === "RESOURCE_EXHAUSTED" && problem.reason !== "BUSY";
    const why = isRefusal ? `refused: ${problem.detail}` : `${problem.title} ${problem.reason ?? ""}`.trim();
    retried[why] = (retried[why] ?? 0) + 1;
    await sleep(randomInt(100, 400) * Math.min(2 ** attempt, 8));
  }
}

// Maps the items with a few calls in progress at a time.
async function mapGently(items, map) {
  const [results, remaining] = [[], items.entries()];
  const work = async () => {
    for (const [i, item] of remaining) results[i] = await map(item);
  };
  await Promise.all(Array.from({ length: 32 }, work));
  return results;
}

export class Crowd {
  run = randomUUID().slice(0, 8); // tells this crowd's users and payments from others
  gigs = []; // { id, cents, isOff, sold }
  acknowledged = []; // { user, order, gig, seat }: the checkouts that were answered
  #abandoned = new Map(); // a payment, by buyer
  #running = [];
  #isBuying = false;
  #failure;

  // environment: the stand-ins' variables. url, standIns: where this process reaches the market and the stand-ins,
  // if not at the addresses that they have for each other.
  static async gather(environment, { buyers = 20, gigs = 2, seats = 120, url, standIns } = {}) {
    const crowd = new Crowd();
    Object.assign(crowd, { environment, seats, url: url ?? environment.MARKET_URL, standIns: standIns ?? environment.PAYMENTS_URL });
    const { run } = crowd;
    crowd.organiser = crowd.person(`organiser-${run}`);
    crowd.buyers = Array.from({ length: buyers }, (_, i) => crowd.person(`buyer-${run}-${i}`));
    crowd.org = `org/${run}`;
    crowd.ledger = `ledger/${run}`;
    await crowd.organiser.call(crowd.org, "create", { name: `Promoter ${run}` });
    while (crowd.gigs.length < gigs) await crowd.#announce();
    return crowd;
  }

  // Returns a user who logs in at the stand-in, as a page does. `name` has only lower-case letters, digits and hyphens.
  person(name) {
    let login = { renewAt: 0 };
    const token = async () => {
      if (Date.now() > login.renewAt) login = await this.#logIn(name);
      return login.token;
    };
    const call = (entity, method, body = {}) => request(`${this.url}/v1/call/${entity}/${method}`, { body, token });
    const tickets = (after) => request(`${this.url}/v1/query/order/mine?${new URLSearchParams({ eq: name, ...(after && { after }) })}`, { token });
    return { name, token, call, tickets };
  }

  async #logIn(name) {
    const code_verifier = randomUUID() + randomUUID();
    const redirected = await postForm(`${this.standIns}/authorize`, {
      name, state: "-", response_type: "code", client_id: this.environment.OIDC_CLIENT_ID,
      redirect_uri: `${this.environment.MARKET_URL}/login`, code_challenge_method: "S256",
      code_challenge: createHash("sha256").update(code_verifier).digest("base64url"),
    });
    const code = new URL(redirected.headers.get("Location")).searchParams.get("code");
    const reply = await (await postForm(`${this.standIns}/token`, { grant_type: "authorization_code", code, code_verifier })).json();
    return { token: reply.access_token, renewAt: Date.now() + reply.expires_in * 500 };
  }

  async #announce() {
    const cents = 1000 + this.gigs.length;
    const gig = { title: `Night ${this.run}`, startsAt: Date.now() + 30 * 86_400_000, cents, seats: this.seats };
    this.gigs.push({ id: await this.organiser.call(this.org, "announce", gig), cents, isOff: false, sold: 0 });
  }

  async #payments(reference = "") {
    const headers = { Authorization: `Bearer ${this.environment.PAYMENTS_KEY}` };
    return (await fetch(`${this.standIns}/payments?reference=${reference}`, { headers })).json();
  }

  async #pay(id, card = "good") {
    assert.equal((await postForm(`${this.standIns}/pay`, { id, card })).status, 303);
  }

  // Returns the id of an order's payment, or nothing if the order has ended without one. An early buyer gets it
  // from the provider, before the market knows it.
  async #paymentOf(buyer, order, isEarly) {
    for (const deadline = Date.now() + CALL_MS; Date.now() < deadline; await sleep(200)) {
      const [early] = isEarly ? await this.#payments(order) : [];
      if (early) return early.id;
      const { payUrl, status } = await buyer.call(`order/${order}`, "details");
      if (payUrl) return new URL(payUrl).searchParams.get("id");
      if (status !== "held") return undefined;
    }
    throw new Error(`order ${order} gets no payment`);
  }

  async #buyOnce(buyer) {
    const gig = this.gigs.at(-1 - randomInt(2));
    const seat = randomInt(this.seats) + 1;
    const order = await buyer.call(`gig/${gig.id}`, "checkout", { seat }).catch(ignoreRefusal);
    if (!order) return;
    this.acknowledged.push({ user: buyer.name, order, gig: gig.id, seat });

    const habits = ["pays", "pays", "pays", "pays early", "pays early", "is declined", "cancels and pays", "walks away"];
    const habit = habits[this.acknowledged.length % habits.length];
    const payment = await this.#paymentOf(buyer, order, habit === "pays early");
    if (!payment) return;
    if (habit === "walks away") {
      // The buyer pays for the seat that they left last time, whose hold may have expired since.
      const earlier = this.#abandoned.get(buyer);
      this.#abandoned.set(buyer, payment);
      if (earlier) await this.#pay(earlier);
      return;
    }
    if (habit === "cancels and pays") await buyer.call(`order/${order}`, "cancel");
    await this.#pay(payment, habit === "is declined" ? "bad" : "good");
    if (habit.startsWith("pays") && ++gig.sold === this.seats * 0.75) await this.#addGig();
  }

  // An organisation has at most 50 gigs on sale, so a long run calls off the oldest.
  async #addGig() {
    const open = this.gigs.filter(({ isOff }) => !isOff);
    if (open.length > 20) await this.#callOff(open[0]);
    await this.#announce();
  }

  async #callOff(gig) {
    gig.isOff = true;
    await this.organiser.call(this.org, "call_off", { gig: gig.id });
  }

  start() {
    this.#isBuying = true;
    this.#running = this.buyers.map(async (buyer) => {
      try {
        for (; this.#isBuying; await sleep(randomInt(200, 600))) await this.#buyOnce(buyer);
      } catch (error) {
        this.#failure ??= error;
      }
    });
  }

  async logIn() {
    await mapGently(this.buyers, (buyer) => buyer.token());
  }

  // Lets all buyers ask for a seat at once. Returns how many found theirs taken, and the causes of their retries.
  async rush(gig, chooseUrl) {
    const result = { taken: 0, retried: {} };
    const url = () => `${chooseUrl()}/v1/call/gig/${gig.id}/checkout`;
    await Promise.all(this.buyers.map(async ({ name, token }, i) => {
      const seat = (i % this.seats) + 1;
      try {
        const order = await request(url, { body: { seat }, token, retried: result.retried, send: sendInCrowd });
        this.acknowledged.push({ user: name, order, gig: gig.id, seat });
      } catch (error) {
        if (error.reason !== "APPLICATION" || error.status !== "ALREADY_EXISTS") throw error;
        result.taken++;
      }
    }));
    return result;
  }

  // Pays for every acknowledged order.
  async payAll() {
    const buyers = new Map(this.buyers.map((buyer) => [buyer.name, buyer]));
    await mapGently(this.acknowledged, async ({ user, order }) => this.#pay(await this.#paymentOf(buyers.get(user), order, false)));
  }

  // Waits until `count` more checkouts have been answered.
  async progress(count) {
    const [goal, deadline] = [this.acknowledged.length + count, Date.now() + CALL_MS];
    while (this.acknowledged.length < goal) {
      if (this.#failure) throw this.#failure;
      assert.ok(Date.now() < deadline, "the buyers make no progress");
      await sleep(50);
    }
  }

  // Calls off a gig while buyers are at it, and announces another.
  async callOff() {
    await this.#callOff(this.gigs.findLast(({ isOff }, i) => !isOff && i < this.gigs.length - 1));
    await this.#announce();
  }

  async stop() {
    this.#isBuying = false;
    await Promise.all(this.#running);
  }

  // Reads all records again, and returns their disagreements.
  async compare() {
    this.records = await this.#collect();
    return disagreements(this.records);
  }

  // Waits until all records agree.
  async agree(timeoutMs = 120_000) {
    const deadline = Date.now() + timeoutMs;
    for (;;) {
      const began = Date.now(); // reading 10,000 buyers can take minutes, and the first records are as old as this
      const found = await this.compare();
      if (found.length === 0) break;
      assert.ok(began < deadline, `${found.length} disagreements:\n${found.slice(0, 20).join("\n")}`);
      await sleep(500);
    }
  }

  // Stops the buyers, and waits until everything agrees. Returns figures of the run; `this.records` has the details.
  async finish({ timeoutMs } = {}) {
    await this.stop();
    if (this.#failure) throw this.#failure;
    await Promise.all([...this.#abandoned.values()].map((payment) => this.#pay(payment)));
    await this.agree(timeoutMs);
    const outcomes = {};
    for (const { status, reason } of this.records.tickets) {
      const outcome = reason ? `${status} (${reason})` : status;
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
    }
    assert.ok(outcomes.paid > 0, "no seat was sold");
    return { checkouts: this.acknowledged.length, gigs: this.gigs.length, outcomes, cents: this.records.totals };
  }

  async #ticketsOf(buyer) {
    const tickets = [];
    for (let page; page?.next !== null; ) {
      page = await buyer.tickets(page?.next);
      tickets.push(...page.rows.map(({ id, value }) => ({ ...value.summary, order: id, user: buyer.name })));
    }
    return tickets;
  }

  // Reads everything through the calls that users have, and through the provider's API.
  async #collect() {
    const tickets = (await mapGently(this.buyers, (buyer) => this.#ticketsOf(buyer))).flat();
    const views = await Promise.all(this.gigs.map(({ id }) => request(`${this.url}/v1/view/gig/${id}`)));
    const gigs = this.gigs.map((gig, i) => ({ ...gig, seats: views[i].seats }));
    const payments = (await this.#payments()).filter(({ title }) => title.endsWith(this.run));
    const bookings = [];
    let page = await this.organiser.call(this.ledger, "page");
    const totals = page.cents;
    while (page.bookings.length > 0) {
      bookings.push(...page.bookings.map(({ value }) => value));
      page = await this.organiser.call(this.ledger, "page", { before: page.bookings[0].seq });
    }
    return { acknowledged: this.acknowledged, tickets, gigs, payments, bookings, totals };
  }
}

// A taken seat, a gig that is off and the like are part of the run.
function ignoreRefusal(error) {
  if (error.reason !== "APPLICATION" || !["ALREADY_EXISTS", "FAILED_PRECONDITION"].includes(error.status)) throw error;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const text = { type: "string" };
  const { values, positionals } = parseArgs({ allowPositionals: true, options: { url: text, "stand-ins": text, buyers: text } });
  const options = { url: values.url, standIns: values["stand-ins"], buyers: Number(values.buyers ?? 20) };
  const crowd = await Crowd.gather(readEnvironment(positionals[0]), options);
  crowd.start();
  await crowd.progress(options.buyers);
  console.log("buying");
  for await (const line of createInterface({ input: process.stdin })) {
    assert.equal(line, "call-off");
    await crowd.callOff();
  }
  await crowd.progress(options.buyers);
  console.log(JSON.stringify(await crowd.finish()));
}
