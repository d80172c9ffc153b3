// gigbook's pages as people use them, on real nodes that die meanwhile.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { startGigbook } from "./accounts.mjs";
import { open, picture } from "./browser.mjs";
import { call as callAs, startCluster } from "./cluster.mjs";
import { cleanup, run, test, until } from "./harness.mjs";

const web = path.join(path.dirname(fileURLToPath(import.meta.url)), "../../apps/gigbook/web/dist");
const PASSWORD = "correct horse battery";
const sessions = {}; // the cookies of those who have signed up
let gigbook, nodes;

const call = (node, entity, method, request) => callAs(node, entity, method, request, gigbook.office);

const DAY_MS = 86_400_000;
const began = Date.now(); // midnight must not move the days during a test
const dayIn = (days) => new Date(began + days * DAY_MS).toISOString().slice(0, 10);

// Real places; each test takes one of its own.
const places = {
  Berlin: ["2950159", "DE", 3426354], "São Paulo": ["3448439", "BR", 10021295], London: ["2643743", "GB", 7556900],
  Tokyo: ["1850147", "JP", 8336599], Paris: ["2988507", "FR", 2138551], Rome: ["3169070", "IT", 2318895],
  Nairobi: ["184745", "KE", 2750547], Dubai: ["292223", "AE", 2956587], Lima: ["3936456", "PE", 7737002],
  Oslo: ["3143244", "NO", 580000], Quito: ["3652462", "EC", 1399814], Madrid: ["3117735", "ES", 3255944],
  Cairo: ["360630", "EG", 7734614], Seoul: ["1835848", "KR", 10349312],
};

async function newVenue(name, options = {}) {
  const [id, country, population] = places[name];
  await call(nodes[0], `venue/${id}`, "create", { name, country, population, ...options });
  return id;
}

// A browser in which `user` is logged in.
async function browserOf(user) {
  const page = await open();
  if (sessions[user]) await page.context().addCookies(sessions[user]);
  else await page.request.post(`http://127.0.0.1:${gigbook.port}/account/sign-up`, { data: { name: user, password: PASSWORD } });
  sessions[user] ??= (await page.context().cookies()).filter(({ name }) => name === "session");
  return page;
}

// A browser of `user`, on the page of the venue.
async function visit(node, venue, user, day = dayIn(3)) {
  const page = await browserOf(user);
  await page.goto(`${node.url}/app/?venue=${venue}&day=${day}`);
  await row(page, "20:00").waitFor();
  return page;
}

const row = (page, time) => page.locator(".slots > li", { has: page.locator("strong", { hasText: time }) });
const book = (page, time) => row(page, time).getByRole("button", { name: "Book" }).click();
const bookings = async (venue) => (await call(nodes[1], `venue/${venue}`, "bookings")).bookings ?? [];

function assertQuiet(...pages) {
  for (const page of pages) assert.deepEqual(page.complaints, []);
}

test("a_venue_is_found_as_one_types", async () => {
  const page = await open(`${nodes[0].url}/app/`);
  await page.getByRole("searchbox").fill("sao pau");
  await page.locator(".results a").first().filter({ hasText: "São Paulo" }).waitFor();
  await page.getByRole("searchbox").fill("zurich");
  await page.locator(".results a").first().filter({ hasText: "Zürich" }).waitFor();
  await page.getByRole("searchbox").fill("no such place");
  await page.getByText("No place is called").waitFor();
  assertQuiet(page);
});

// Prints how long it takes from the click to the name on the other one's page: 200 ms at most on a machine that has
// nothing else to do.
test("what_one_books_the_other_sees", async () => {
  const venue = await newVenue("Berlin");
  const [ann, bob] = await Promise.all([visit(nodes[0], venue, "ann"), visit(nodes[1], venue, "bob")]);
  const took = [];
  while (took.length < 5) {
    const time = ["18:00", "20:00", "22:00"][took.length % 3];
    // The page may put another row in this one's place, so all of it is watched.
    const seen = bob.evaluate((time) => new Promise((resolve, reject) => {
      setTimeout(() => reject(new Error("it has not been seen for 20 s")), 20_000);
      const rows = () => [...document.querySelectorAll(".slots > li")].filter((li) => li.textContent.includes(time));
      const look = () => rows().some((li) => li.textContent.includes("ann")) && resolve(Date.now());
      new MutationObserver(look).observe(document.body, { childList: true, subtree: true, characterData: true });
    }), time);
    const clicked = await row(ann, time).getByRole("button", { name: "Book" }).evaluate((button) => {
      const at = Date.now();
      button.click();
      return at;
    });
    took.push((await seen) - clicked);
    await row(ann, time).getByText("saved").waitFor();
    await call(nodes[0], `venue/${venue}`, "cancel", { slot: `${dayIn(3)}T${time}Z`, user: "ann" });
    await Promise.all([ann, bob].map((page) => row(page, time).getByText("free").waitFor()));
  }
  console.log(`seen after ${took.join(", ")} ms`);
  await bob.locator(".happenings").getByText("cancelled").first().waitFor();
  assertQuiet(ann, bob);
});

// The calendar that a venue shows has the next 90 days.
test("what_is_far_ahead_is_there_too", async () => {
  const venue = await newVenue("Lima");
  for (const [days, user] of [[2, "lena"], [120, "omar"]])
    await call(nodes[0], `venue/${venue}`, "book", { slot: `${dayIn(days)}T20:00Z`, user });
  const page = await visit(nodes[1], venue, "ann", dayIn(120));
  await row(page, "20:00").getByText("omar").waitFor();
  await call(nodes[0], `venue/${venue}`, "book", { slot: `${dayIn(120)}T22:00Z`, user: "kim" });
  await row(page, "22:00").getByText("kim").waitFor();
  assertQuiet(page);
});

test("who_comes_second_is_offered_another_time", async () => {
  const venue = await newVenue("São Paulo");
  const [ann, bob] = await Promise.all([visit(nodes[0], venue, "ann"), visit(nodes[1], venue, "bob")]);
  // bob's click is on its way when ann's booking is made.
  let isBooked;
  const booked = new Promise((resolve) => (isBooked = resolve));
  await bob.route("**/book*", async (route) => {
    await booked;
    await route.continue();
  });
  await book(bob, "20:00");
  await row(bob, "20:00").getByText("booking…").waitFor();
  await book(ann, "20:00");
  await row(ann, "20:00").getByText("saved").waitFor();
  isBooked();
  await bob.getByText("ann was a moment faster. 22:00 is still free.").waitFor();
  await picture(bob, "gigbook-conflict");
  await bob.getByRole("button", { name: "Book 22:00 instead" }).click();
  await row(ann, "22:00").getByText("bob").waitFor();
  assert.deepEqual((await bookings(venue)).map(({ user }) => user), ["ann", "bob"]);
  assertQuiet(ann, bob);
});

test("a_node_dies_and_both_go_on", async () => {
  const venue = await newVenue("London");
  const [ann, bob] = await Promise.all([visit(nodes[0], venue, "ann"), visit(nodes[1], venue, "bob")]);
  for (const [node, times] of [[nodes[0], ["18:00", "20:00"]], [nodes[1], ["22:00", "19:00"]]]) {
    node.crash();
    for (const [page, other, time, name] of [[ann, bob, times[0], "ann"], [bob, ann, times[1], "bob"]]) {
      if (time === "19:00") {
        await page.getByLabel("Another time").fill(time);
        await page.locator(".other").getByRole("button").click();
      } else {
        await book(page, time);
      }
      await row(other, time).getByText(name).waitFor({ timeout: 30000 });
    }
    await node.ready();
  }
  assert.equal((await bookings(venue)).length, 4);
  assertQuiet(ann, bob);
});

test("a_booking_made_offline_is_sent_once", async () => {
  const venue = await newVenue("Tokyo");
  const [ann, bob] = await Promise.all([visit(nodes[0], venue, "ann"), visit(nodes[1], venue, "bob")]);
  await ann.context().setOffline(true);
  await ann.getByText("Offline, trying again").waitFor();
  await book(ann, "18:00");
  await row(ann, "18:00").getByText("not sent yet").waitFor();
  await book(ann, "22:00");
  await row(ann, "22:00").getByRole("button", { name: "Don’t" }).click();
  await row(ann, "22:00").getByText("free").waitFor();
  await picture(ann, "gigbook-offline");
  await book(bob, "20:00");
  await row(bob, "20:00").getByText("saved").waitFor();
  await ann.context().setOffline(false);
  await row(bob, "18:00").getByText("ann").waitFor();
  await row(ann, "20:00").getByText("bob").waitFor();
  assert.deepEqual((await bookings(venue)).map(({ user }) => user), ["ann", "bob"]);
  assertQuiet(ann, bob);
});

test("a_page_in_the_background_catches_up", async () => {
  const venue = await newVenue("Oslo");
  const ann = await visit(nodes[0], venue, "ann");
  const show = (visibility) => ann.evaluate((state) => {
    Object.defineProperty(document, "visibilityState", { value: state, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, visibility);
  const lets = ann.waitForEvent("requestfailed", (request) => request.url().includes("/v1/watch"));
  await show("hidden");
  await lets;
  await call(nodes[1], `venue/${venue}`, "book", { slot: `${dayIn(3)}T20:00Z`, user: "bob" });
  await show("visible");
  await row(ann, "20:00").getByText("bob").waitFor();
  assertQuiet(ann);
});

test("a_booking_whose_answer_is_lost_takes_effect_once", async () => {
  const venue = await newVenue("Paris");
  const ann = await visit(nodes[0], venue, "ann");
  const keys = [];
  await ann.route("**/book*", async (route) => {
    keys.push(route.request().headers()["idempotency-key"]);
    if (keys.length > 2) return route.continue();
    await route.fetch(); // the node does it, and the page never hears
    return route.abort("connectionreset");
  });
  await book(ann, "20:00");
  await row(ann, "20:00").getByText("saved").waitFor();
  assert.equal(keys.length, 3);
  assert.equal(new Set(keys).size, 1);
  assert.equal((await bookings(venue)).length, 1);
  await ann.goto(`${nodes[0].url}/app/?user=ann`);
  await until(async () => (await ann.locator(".lines > li", { hasText: "Booked" }).count()) > 0, "a notice");
  assertQuiet(ann);
});

test("a_gig_is_paid_and_cancelled", async () => {
  const venue = await newVenue("Rome", { price_minor: "12000", currency: "EUR", hold_s: 900 });
  const [ann, bob] = await Promise.all([visit(nodes[0], venue, "ann"), visit(nodes[1], venue, "bob")]);
  await book(ann, "20:00");
  await row(ann, "20:00").getByText("pay by").waitFor();
  await row(ann, "20:00").getByRole("button", { name: "Pay" }).click();
  await ann.getByRole("dialog").getByText("EUR 120.00").waitFor();
  await picture(ann, "gigbook-pay", { fullPage: false });
  await ann.getByRole("dialog").getByRole("button", { name: "Pay", exact: true }).click();
  await row(ann, "20:00").getByText("paid EUR 120.00").waitFor();
  await bob.locator(".happenings").getByText("paid for").waitFor();
  await row(ann, "20:00").getByRole("button", { name: "Cancel" }).click();
  await ann.getByRole("dialog").getByText("You get EUR 120.00 back.").waitFor();
  await ann.getByRole("button", { name: "Cancel the gig" }).click();
  await row(bob, "20:00").getByText("free").waitFor();
  assert.deepEqual(await bookings(venue), []);
  assertQuiet(ann, bob);
});

async function fillIn(page, name, password) {
  await page.getByRole("dialog").getByLabel("Name").fill(name);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

test("a_visitor_signs_up_books_and_logs_out", async () => {
  const venue = await newVenue("Quito");
  const page = await open(`${nodes[0].url}/app/?venue=${venue}&day=${dayIn(3)}`);
  await book(page, "20:00");
  await fillIn(page, "Zoë Kim", PASSWORD);
  await page.getByText("The name or the password is wrong.").waitFor();
  await picture(page, "gigbook-log-in", { fullPage: false });
  await page.getByRole("button", { name: "Sign up instead" }).click();
  await fillIn(page, " Zoë  Kim", PASSWORD);
  await row(page, "20:00").getByText("saved").waitFor();
  assert.deepEqual((await bookings(venue)).map(({ user }) => user), ["zoë-kim"]);

  const other = await page.context().newPage();
  await other.goto(`${nodes[1].url}/app/?user=`);
  await other.locator(".lines > li", { hasText: "Booked" }).waitFor();
  await other.goto(`${nodes[0].url}/app/?user=`);
  await other.getByText("You are zoë-kim").waitFor();
  await page.reload();
  await page.getByText("You are zoë-kim").waitFor();
  assert.equal(await page.evaluate(() => document.cookie), "");
  await page.getByRole("button", { name: "Log out" }).click();
  await other.getByRole("button", { name: "Log in or sign up" }).waitFor();
  assert.deepEqual(await page.context().cookies(), []);

  await book(page, "22:00"); // a wish that she gives up
  await page.getByRole("button", { name: "Not now" }).click();
  await page.getByRole("button", { name: "Log in" }).click();
  await fillIn(page, "ZOE\u0308 KIM", PASSWORD);
  await row(page, "20:00").getByRole("button", { name: "Cancel" }).waitFor();
  await row(page, "22:00").getByText("free").waitFor();
  assertQuiet(page);
});

test("tokens_are_renewed_unseen", async () => {
  const venue = await newVenue("Madrid");
  const [ann, port] = await Promise.all([browserOf("ann"), gigbook.anotherLogin("--valid", "5")]);
  await ann.route("**/login.txt", (route) => route.fulfill({ body: port }));
  await ann.goto(`${nodes[0].url}/app/?user=ann`);
  await ann.getByRole("heading", { name: "Inbox" }).waitFor();
  const first = (await ann.context().cookies()).find(({ name }) => name === "troupe-token");
  await until(() => Date.now() > (first?.expires ?? 0) * 1000, "the first token has ended");
  await call(nodes[1], `venue/${venue}`, "book", { slot: `${dayIn(3)}T18:00Z`, user: "ann" });
  await ann.locator(".lines > li").getByRole("link", { name: "Madrid" }).click();
  await row(ann, "20:00").waitFor();
  assertQuiet(ann);
});

// With tokens that last, so that no renewal is under way: Playwright clears one cookie by clearing all and adding the
// others again, and a renewal in between would find no session.
test("a_token_that_is_gone_is_replaced_unseen", async () => {
  const ann = await visit(nodes[0], await newVenue("Seoul"), "ann");
  await ann.getByText("You are ann").waitFor();
  await ann.context().clearCookies({ name: "troupe-token" }); // as after a night's sleep
  await book(ann, "20:00");
  await row(ann, "20:00").getByText("saved").waitFor();
  assertQuiet(ann);
});

test("a_person_acts_as_himself_only_also_without_the_pages", async () => {
  const venue = await newVenue("Cairo");
  const slot = `${dayIn(3)}T20:00Z`;
  await call(nodes[0], `venue/${venue}`, "book", { slot, user: "ann" });
  const bob = await visit(nodes[0], venue, "bob");
  const cookie = (await bob.context().cookies()).find(({ name }) => name === "troupe-token");
  const asBob = { Cookie: `troupe-token=${cookie.value}` };
  for (const node of nodes) { // the owner, and a node that forwards
    for (const [entity, method, request] of [
      [`venue/${venue}`, "book", { slot: `${dayIn(4)}T20:00Z`, user: "ann" }], [`venue/${venue}`, "cancel", { slot, user: "ann" }],
      [`venue/${venue}`, "pay", { slot, user: "ann", amount_minor: "1", currency: "EUR" }], [`venue/${venue}`, "prune", { before: slot }],
      ["user/ann", "inbox", {}], ["user/bob", "booked", { venue, slot }], ["account/bob", "attempt", {}],
    ]) {
      await assert.rejects(callAs(node, entity, method, request, asBob), /PERMISSION_DENIED/);
      await assert.rejects(callAs(node, entity, method, request), /UNAUTHENTICATED/);
    }
  }
  for (const address of ["state/user/ann", "watch?topic=user:ann", "state/account/bob", "view/account/bob", "watch?topic=account:bob"])
    assert.equal((await fetch(`${nodes[0].url}/v1/${address}`, { headers: asBob })).status, 403, address);
  assert.equal((await fetch(`${nodes[0].url}/v1/state/account/bob`, { headers: gigbook.office })).status, 403);
  await row(bob, "20:00").getByRole("link", { name: "ann" }).click();
  await bob.locator(".gigs > li", { hasText: "Cairo" }).waitFor();
  assert.equal(await bob.getByRole("heading", { name: "Inbox" }).count(), 0);
  assertQuiet(bob);
});

test("the_keyboard_is_enough", async () => {
  const page = await open(`${nodes[0].url}/app/`);
  const venue = await newVenue("Nairobi");
  const press = async (...keys) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  const focused = () => page.evaluate(() => document.activeElement.textContent || document.activeElement.id);
  await page.locator(".results a").first().waitFor();
  await page.keyboard.type("nairobi");
  await page.locator(".results a").first().filter({ hasText: "Nairobi" }).waitFor();
  await press("ArrowDown", "Enter");
  await row(page, "20:00").waitFor();
  const tabTo = async (pattern) => {
    for (let i = 0; i < 30 && !pattern.test(await focused()); i++) await press("Tab");
    assert.match(await focused(), pattern);
  };
  await tabTo(/^\w+day .*booked/); // today, in the calendar
  await press("ArrowDown", "ArrowRight");
  await until(async () => (await focused()).startsWith(await page.locator("#day").textContent()), "the day is chosen");
  await tabTo(/^Book$/);
  await press("Enter");
  await page.getByLabel("Password").waitFor();
  await page.keyboard.type("bob");
  await press("Tab");
  await page.keyboard.type(PASSWORD);
  await press("Enter");
  await page.locator(".slots").getByText("saved").waitFor();
  assert.equal((await bookings(venue))[0].user, "bob");
  assertQuiet(page);
});

test("without_an_acl_everybody_is_a_guest", async () => {
  const [node] = await startCluster({ nodes: 1, web });
  const page = await open(`${node.url}/app/?venue=${places.Oslo[0]}&day=${dayIn(3)}`);
  await page.getByRole("button", { name: "Open a venue" }).click();
  await page.getByText("You are guest").waitFor();
  await book(page, "20:00");
  await row(page, "20:00").getByText("saved").waitFor();
  assertQuiet(page);
});

test("without_a_login_server_a_token_says_who_books", async () => {
  const acl = path.join(fs.mkdtempSync(path.join(os.tmpdir(), "troupe-acl-")), "acl");
  cleanup(() => fs.rmSync(path.dirname(acl), { recursive: true }));
  const hash = (token) => createHash("sha256").update(token).digest("hex");
  fs.writeFileSync(acl, `bind write ann\ntoken ${hash("secret-of-ann")} ann\ntoken ${hash("secret-of-bob")} bob\n`);
  const [node] = await startCluster({ nodes: 1, web, settings: ["--acl", acl] });
  const [id] = places.Oslo;
  await callAs(node, `venue/${id}`, "create", { name: "Oslo" }, { Authorization: "Bearer secret-of-ann" });
  const page = await open(`${node.url}/app/?venue=${id}&day=${dayIn(3)}`);
  await page.getByLabel("Your token").fill("another");
  await page.keyboard.press("Enter");
  await page.getByText("This token does not do").waitFor();
  await picture(page, "gigbook-sign-in", { fullPage: false });
  await page.getByLabel("Your token").fill("secret-of-bob"); // who has no role
  await page.keyboard.press("Enter");
  await page.getByText("You may not do this").waitFor();
  await picture(page, "gigbook-refused", { fullPage: false });
  await page.getByRole("button", { name: "Use another token" }).click();
  await page.getByLabel("Your token").fill("secret-of-ann");
  await page.keyboard.press("Enter");
  await page.getByText("You are ann").waitFor();
  await book(page, "20:00");
  await row(page, "20:00").getByText("saved").waitFor();
  assertQuiet(page);
});

test("pictures_of_all_pages", async () => {
  const venue = await newVenue("Dubai");
  const gigs = [[1, "20:00", "lena"], [3, "18:00", "the-night-owls"], [3, "20:00", "ann"], [5, "20:00", "omar"], [8, "18:00", "juno"],
    [8, "20:00", "7"], [8, "21:00", "ann"], [8, "22:00", "lena"], [15, "20:00", "mika"], [23, "20:00", "ann"]];
  for (const [days, time, user] of gigs) await call(nodes[0], `venue/${venue}`, "book", { slot: `${dayIn(days)}T${time}Z`, user });
  const page = await open(`${nodes[0].url}/app/`);
  await page.locator(".results a").first().waitFor();
  await picture(page, "gigbook-find");
  await page.goto(`${nodes[0].url}/app/?user=`);
  await page.getByRole("button", { name: "Log in or sign up" }).waitFor();
  await picture(page, "gigbook-who");
  await page.context().addCookies(sessions.ann);
  await page.reload();
  await page.locator(".gigs > li").first().waitFor();
  await picture(page, "gigbook-user");
  await page.goto(`${nodes[0].url}/app/?venue=${venue}&day=${dayIn(8)}`);
  await row(page, "22:00").getByText("lena").waitFor();
  for (const [days, user] of [[10, "zoe"], [16, "the-night-owls"], [20, "kim"]])
    await call(nodes[1], `venue/${venue}`, "book", { slot: `${dayIn(days)}T20:00Z`, user });
  await page.locator(".happenings").getByText("kim").waitFor();
  await picture(page, "gigbook-venue");
  await page.goto(`${nodes[0].url}/app/?venue=nowhere`);
  await page.getByText("No such venue").waitFor();
  await picture(page, "gigbook-missing");
});

await run({
  before: async () => {
    gigbook = await startGigbook(2);
    nodes = gigbook.nodes;
    for (const user of ["ann", "bob"]) await (await browserOf(user)).context().close();
  },
});
