// The market on three nodes and PostgreSQL, with a browser and many buyers, under kills, a cut link and a release.
// scenario.py starts the database. The faults repeat until MARKET_SECONDS have passed, and happen at least once.
// After the first round, one node is never replaced, so that a leak would show in its memory.
import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { checkAccessible, open, picture } from "../web/browser.mjs";
import { run, test, until } from "../web/harness.mjs";
import { Crowd, request } from "./buyers.mjs";
import { disagreements } from "./checker.mjs";
import { deployMarket } from "./deployment.mjs";
import { work } from "./project.mjs";
import { announce, click, createOrg, follow, hold, pay, see } from "./steps.mjs";

const seconds = Number(process.env.MARKET_SECONDS ?? 0);
const BUYERS = seconds > 0 ? 40 : 16;
const PROVIDER_MS = 700; // slow enough that tasks are always running
const REVOCATION_MS = 5000;
const ENTITIES_MAX = 300; // the long run soon has more, so the memory should level off
const GROWTH_MAX = 1.25;
let deployment, variables, folder, crowd, page, survivor;
let release = 1;

async function deploy() {
  ({ deployment, folder, variables } = await deployMarket({ providerMs: PROVIDER_MS }));
}

// The next release has another field in each order, and marks its payments. Its holds expire within the test.
function makeRelease() {
  const next = path.join(work, `release-${++release}`);
  fs.cpSync(path.join(work, "release-1"), next, { recursive: true, verbatimSymlinks: true });
  for (const [file, before, after] of [
    ["kinds/order.ts", "  buyer: string", `  since${release} = true;\n  buyer: string`],
    ["kinds/payments.ts", "cents, title, callbackUrl", `cents, title: "release ${release}: " + title, callbackUrl`],
  ]) {
    const text = fs.readFileSync(path.join(next, file), "utf8");
    assert.ok(text.includes(before), `${file} has no "${before}"`);
    fs.writeFileSync(path.join(next, file), text.replace(before, after));
  }
  folder = next;
  variables.HOLD_SECONDS = "4";
  if (seconds > 0) variables.TROUPE_ENTITIES_MAX = String(ENTITIES_MAX);
}

async function untilTasksRun(node) {
  await until(() => node.metric("troupe_tasks_running"), `${node.name} runs a task`);
}

async function ownAll(nodes) {
  const owned = await Promise.all(nodes.map((node) => node.metric("troupe_partitions_owned")));
  return owned.every((n) => n > 0) && owned.reduce((a, b) => a + b) === (await nodes[0].metric("troupe_partitions"));
}

const anyNode = (nodes = deployment.nodes) => nodes[randomInt(nodes.length)];
const replaceable = () => deployment.nodes.filter((node) => node !== survivor);

async function killWorkers() {
  const node = anyNode();
  await untilTasksRun(node);
  node.killWorkers();
}

// The node dies while it runs tasks, and a gig is called off before the others have taken over.
// Its replacement already has the next release.
async function killNode() {
  makeRelease();
  const node = anyNode(replaceable());
  await untilTasksRun(node);
  await node.kill();
  deployment.remove(node);
  await Promise.all([deployment.add(folder, variables), crowd.callOff()]);
}

// The link stays cut until the node has lost its lease, and the others serve without it.
async function cutLink() {
  const node = anyNode();
  await untilTasksRun(node);
  node.isCut = true;
  await until(() => ownAll(deployment.nodes.filter((each) => each !== node)), `the others take over from ${node.name}`);
  await crowd.progress(BUYERS);
  node.isCut = false;
  await node.program.until(() => ownAll(deployment.nodes), `${node.name} serves again`);
}

// Each new node starts before an old one stops, as on most platforms.
async function rollOut() {
  const stopping = [];
  for (const old of replaceable().filter((node) => node.folder !== folder)) {
    await Promise.all([deployment.add(folder, variables), stopping.at(-1)]);
    await untilTasksRun(old);
    stopping.push(old.program.stop().then((code) => (deployment.remove(old), code)));
  }
  assert.deepEqual(await Promise.all(stopping), survivor ? [0] : [0, 0]);
}

// Compares the peaks of the second and the last third, because the first includes the warm-up.
function checkLevel(megabytes) {
  const third = Math.floor(megabytes.length / 3);
  assert.ok(third > 0, "the run had too few rounds");
  const [earlier, later] = [megabytes.slice(-2 * third, -third), megabytes.slice(-third)].map((part) => Math.max(...part));
  assert.ok(later <= GROWTH_MAX * earlier, `the node's memory has grown from ${earlier} to ${later} MB`);
}

async function visit(route, name) {
  const tab = await open(deployment.url + route);
  await click(tab, "Log in");
  await tab.getByLabel("Your name").fill(name);
  await click(tab, "Continue");
  return tab;
}

test("a_browser_logs_in_sells_and_buys", async () => {
  page = await visit("/orgs", "Olga Petrova");
  await createOrg(page, "Blue Cellar");
  await announce(page, "Midnight Jazz");
  await follow(page, "Midnight Jazz");
  await hold(page, 7);
  await pay(page);
  await page.evaluate(() => {
    const key = Object.keys(window.sessionStorage).find((name) => name.startsWith("oidc.user:"));
    window.sessionStorage[key] = JSON.stringify({ ...JSON.parse(window.sessionStorage[key]), access_token: "old", expires_at: 1 });
  });
  await page.reload(); // a deep link, with a token that must be renewed
  await see(page, "The seat is yours");
  await checkAccessible(page);
});

test("strangers_reach_nothing_private", async () => {
  crowd = await Crowd.gather(variables, { buyers: BUYERS });
  const order = new URL(page.url()).pathname.split("/").at(-1);
  const bob = crowd.person("bob");
  assert.deepEqual((await bob.tickets()).rows, []);
  const gig = crowd.gigs[0].id;
  const entities = ["user/olga-petrova", `order/${order}`, crowd.org, crowd.ledger];
  const queries = ["order/mine?eq=olga-petrova", `order/sales?eq=${crowd.run}`];
  const reads = [
    ...entities.flatMap((entity) => [`view/${entity}`, `state/${entity}`]),
    `state/gig/${gig}`, "cluster/members",
    ...queries.map((query) => `query/${query}`),
  ];
  const calls = [
    [`call/gig/${gig}/$entries`, {}],
    [`call/${crowd.org}/invite`, {}],
    [`call/gig/${gig}/order_of`, { seat: 1 }],
    [`call/${crowd.ledger}/page`, {}],
    [`call/order/${order}/details`, {}],
    ["call/user/olga-petrova/close", {}],
    ["call/user/bob/joined", { org: "any", name: "Any" }],
    [`call/order/${order}/cancel`, {}],
    [`call/order/${order}/call_off`, {}],
    [`call/order/${order}/webhook`, { event: "{}", signature: "0".repeat(64) }],
    [`call/gig/${gig}/mark`, { seat: 1, as: "sold" }],
    [`call/${crowd.org}/call_off`, { gig }],
    [`call/${crowd.org}/drop`, { user: crowd.organiser.name }],
    [`topic/gig:${gig}`, { isOff: true }],
  ];
  for (const [route, body] of [...reads.map((route) => [route]), ...calls]) {
    for (const token of [bob.token, undefined]) {
      const outcome = await request(`${deployment.url}/v1/${route}`, { body, token }).then(() => "allowed", String);
      assert.match(outcome, /PERMISSION_DENIED|UNAUTHENTICATED/, `${route}: ${outcome}`);
    }
  }
  // A policy decides after the stream has opened, so its denial is an event.
  for (const entity of entities) {
    for (const headers of [{ Authorization: `Bearer ${await bob.token()}` }, {}]) {
      const stream = await (await fetch(`${deployment.url}/v1/watch?topic=${entity.replace("/", ":")}`, { headers })).text();
      assert.match(stream, /PERMISSION_DENIED|UNAUTHENTICATED/);
      assert.deepEqual(stream.match(/^event: .*/gm), ["event: error"], stream);
    }
  }
  const unauthenticated = { status: "UNAUTHENTICATED" };
  await assert.rejects(request(`${deployment.url}/v1/call/gig/${gig}/checkout`, { body: { seat: 1 } }), unauthenticated);
  await assert.rejects(request(`${deployment.url}/v1/call/user/bob/stop_digest`, { body: {}, token: () => "dev:bob" }), unauthenticated);
});

// One browser changes the data, and the other only watches. Their requests go to different nodes.
test("three_lists_are_live_in_two_browsers", async () => {
  const seller = await visit("/orgs", "Sam");
  await createOrg(seller, "Dock Hall");
  const fan = await visit("/account", "Fay");
  await see(fan, "You are logged in");
  await follow(fan, "Gigs");
  await follow(fan, "Lisbon");
  await see(fan, "No gigs are on sale in this city");
  await announce(seller, "Fado Night", { city: "Lisbon", day: "09-12" });
  await announce(seller, "Musette", { city: "Paris" });
  await announce(seller, "Harbour Brass", { city: "Lisbon", day: "03-04" });
  await see(fan, "Harbour Brass");
  assert.deepEqual(await fan.locator(".cards strong").allTextContents(), ["Harbour Brass", "Fado Night"]);
  await picture(fan, "market-city", { accessible: false });

  const sales = seller.getByRole("region", { name: "Sales" });
  await see(sales, "No ticket has been sold");
  await follow(fan, "Fado Night");
  await hold(fan, 3);
  await pay(fan);
  await see(sales, "Fado Night, seat 3");
  await follow(fan, "Tickets");
  await see(fan.locator(".cards"), "Paid");
  await click(seller.once("dialog", (dialog) => dialog.accept()), "Call off Fado Night");
  for (const list of [fan.locator(".cards"), sales]) await see(list, "Refunded");
  assert.deepEqual([...seller.complaints, ...fan.complaints], []);
  for (const tab of [seller, fan]) await tab.context().close();
});

// A busy browser may draw late, so the test does not time it. It checks that a change after five seconds never appears.
test("a_removed_member_loses_the_page", async () => {
  const olga = crowd.person("olga-petrova");
  const { org } = (await olga.tickets()).rows[0].value.summary.gig;
  const call = (method, body) => olga.call(`org/${org}`, method, body);
  const putOnSale = (title) => call("announce", { title, startsAt: Date.UTC(2199, 0), cents: 100, seats: 1 });
  const mia = await visit(`/orgs/${org}/join#${await call("invite")}`, "Mia");
  await click(mia, "Join");
  await see(mia, "Midnight Jazz, seat 7");
  await mia.getByLabel("Seat number").fill("7");
  await click(mia, "Look up");
  await see(mia, "Seat 7 of Midnight Jazz is paid");
  await mia.evaluate(() => {
    window.shown = "";
    const record = () => (window.shown += document.body.innerHTML);
    new MutationObserver(record).observe(document.body, { childList: true, subtree: true, characterData: true, attributes: true });
  });
  await putOnSale("Early Show");
  await see(mia, "Early Show");
  await picture(mia, "market-member", { accessible: false });

  await call("remove", { user: "mia" });
  const removed = Date.now();
  await Promise.all([
    see(mia, "you were removed").then(() => console.log(`the page lost its data after ${Date.now() - removed} ms`)),
    sleep(REVOCATION_MS).then(() => putOnSale("Late Show")),
  ]);
  await picture(mia, "market-removed", { accessible: false });
  assert.doesNotMatch(await mia.content(), /Blue Cellar|Midnight Jazz|Olga|€/);
  const shown = await mia.evaluate(() => window.shown);
  assert.deepEqual(["Early Show", "Late Show", await call("invite")].filter((text) => shown.includes(text)), ["Early Show"]);
  assert.deepEqual(mia.complaints, []);
  await mia.context().close();
});

test("seats_ledger_and_provider_agree_after_faults", async () => {
  const end = Date.now() + seconds * 1000;
  const megabytes = [];
  crowd.start();
  await crowd.progress(2 * BUYERS);
  do {
    for (const fault of [killWorkers, cutLink, killNode, rollOut]) {
      const began = Date.now();
      await fault();
      await crowd.progress(BUYERS);
      console.log(`${fault.name}: ${Date.now() - began} ms, ${crowd.acknowledged.length} checkouts so far`);
    }
    survivor ??= anyNode();
    megabytes.push(Math.round((await survivor.metric("process_resident_memory_bytes")) / 1e6));
  } while (Date.now() < end);
  console.log(`${survivor.name} after each round, in MB: ${megabytes.join(" ")}`);
  const figures = await crowd.finish();
  console.log(JSON.stringify(figures));
  for (const outcome of ["refunded (called_off)", "refunded (cancelled)", "released (declined)", ...(seconds ? ["refunded (expired)"] : [])]) {
    assert.ok(figures.outcomes[outcome] > 0, `no order was ${outcome}`);
  }
  assert.ok(crowd.records.payments.some(({ title }) => title.startsWith(`release ${release}:`)), "the new code has run");
  await until(async () => (await anyNode().troupe("outbox")).startsWith("no pending"), "no message is left or parked");
  assert.deepEqual(await crowd.compare(), [], "a late message has changed the books");
  if (seconds > 0) checkLevel(megabytes);
}, { timeoutMs: (seconds + 400) * 1000 });

// The page has stayed open while all nodes were replaced.
test("the_open_page_sees_its_refund", async () => {
  const { gig } = (await crowd.person("olga-petrova").tickets()).rows[0].value.summary;
  await crowd.person("olga-petrova").call(`org/${gig.org}`, "call_off", { gig: gig.id });
  await see(page, "Your payment was refunded");
  await follow(page, "Account");
  await click(page, "Log out");
  await page.getByRole("link", { name: "Log in" }).waitFor();
  assert.deepEqual(page.complaints, []);
});

test("the_checker_finds_planted_faults", () => {
  const ticket = ({ tickets }, status = "paid") => tickets.find((each) => each.status === status);
  const payment = (records, status) => records.payments.find(({ reference }) => reference === ticket(records, status).order);
  const seats = (records) => records.gigs.find(({ id }) => id === ticket(records).gig.id).seats;
  const faults = [
    [/has no ticket/, (r) => r.tickets.pop()],
    [/never acknowledged/, (r) => r.acknowledged.pop()],
    [/sold 2 times/, (r) => r.tickets.push({ ...ticket(r), order: "second" })],
    [/is free, with 1 paid/, (r) => (seats(r)[ticket(r).seat - 1] = "free")],
    [/is held, with 0 paid/, (r) => (seats(r)[seats(r).indexOf("free")] = "held")],
    [/though the gig is off/, (r) => r.gigs.forEach((gig) => (gig.isOff = true))],
    [/still refunding/, (r) => (ticket(r, "refunded").status = "refunding")],
    [/several payments/, (r) => r.payments.push({ ...payment(r), id: "second" })],
    [/but no ticket/, (r) => r.payments.push({ ...payment(r), reference: "unknown" })],
    [/the provider has/, (r) => payment(r, "refunded").refunds++],
    [/the provider has/, (r) => payment(r, "refunded").refunds--],
    [/the provider has/, (r) => payment(r).cents++],
    [/both webhooks/, (r) => (payment(r).deliveries = 1)],
    [/the ledger has/, (r) => r.bookings.pop()],
    [/the ledger has/, (r) => r.bookings.push(r.bookings[0])],
    [/totals/, (r) => r.totals.refund++],
  ];
  for (const [finding, plant] of faults) {
    const records = JSON.parse(JSON.stringify(crowd.records));
    plant(records);
    assert.match(disagreements(records).join("\n"), finding);
  }
});

await run({ before: deploy });
