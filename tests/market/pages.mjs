// Every page of the market under `npm run dev`, as people use it, with pictures and axe-core's checks.
import assert from "node:assert/strict";
import { freePort } from "../../sdk/typescript/tests/ports.mjs";
import { open, picture } from "../web/browser.mjs";
import { run, test } from "../web/harness.mjs";
import { copyMarket, launch } from "./project.mjs";
import { announce, click, createOrg, follow, hold, pay, see } from "./steps.mjs";

const slow = { timeoutMs: 400_000 };
let url, dev, olga, zoe;

async function develop() {
  const command = ["node", "dev.ts", "--port", String(await freePort()), "--set", "worker-wait=3m"];
  dev = launch("dev", command, { cwd: copyMarket("market"), variables: { PORT: String(await freePort()) } });
  await dev.until(() => dev.log().includes("call gig/1"), "troupe dev is ready");
  url = /Open the market: (\S+)/.exec(dev.log())[1];
}

async function visit(route) {
  const page = await open();
  page.setDefaultTimeout(90_000);
  page.on("dialog", (dialog) => dialog.accept());
  await page.goto(url + route);
  return page;
}

async function logIn(page, name) {
  await page.getByLabel("Your name").fill(name);
  await Promise.all([page.waitForEvent("load"), click(page, "Log in")]);
}

test("an_organiser_announces_gigs", async () => {
  olga = await visit("/");
  await see(olga, "No gigs are on sale");
  await picture(olga, "market-empty");
  await follow(olga, "Put one on");
  await picture(olga, "market-login");
  await logIn(olga, "Olga Petrova");
  await see(olga, "You are in no organisation");
  await picture(olga, "market-orgs");
  await createOrg(olga, "Blue Cellar");
  await announce(olga, "Midnight Jazz Quartet", { seats: "75" });
  await announce(olga, "Ada & the <Engines>", { city: "Lisbon", day: "06-02", price: "18" });
  await announce(olga, "A".repeat(80), { day: "07-21", price: "10000", seats: "1000" });
}, slow);

test("a_buyer_pays_while_the_organiser_watches", async () => {
  zoe = await visit("/");
  await see(zoe, "Ada & the <Engines>");
  await picture(zoe, "market-programme");
  for (const page of [olga, zoe]) await follow(page, "Midnight Jazz");
  await logIn(zoe, " Zoë ");
  await click(zoe, "Check out");
  await see(zoe, "Choose a free seat first");
  for (const seat of [7, 8, 22, 23, 24, 38]) {
    await hold(zoe, seat);
    if (seat === 7) await picture(zoe, "market-held");
    await olga.getByRole("radio", { name: `Seat ${seat}, held` }).waitFor();
    if (seat !== 38) await pay(zoe);
    await follow(zoe, "Midnight Jazz");
  }
  await olga.getByRole("radio", { name: "Seat 24, sold" }).waitFor();
  await olga.getByRole("radio", { name: "Seat 10", exact: true }).check();
  await picture(olga, "market-gig");

  await follow(zoe, "Tickets");
  await see(zoe, "seat 38");
  await picture(zoe, "market-tickets");
  await follow(zoe, "seat 38");
  await click(zoe, "Release the seat");
  await see(zoe, "You released this seat");
  await see(olga, "70 of 75 seats left");
}, slow);

test("the_slower_of_two_buyers_is_told_and_goes_on_by_keyboard", async () => {
  await follow(zoe, "Midnight Jazz");
  await zoe.getByRole("radio", { name: "Seat 10", exact: true }).check();
  const intercepted = new Promise((resolve) => void zoe.route("**/checkout*", resolve, { times: 1 }));
  await click(zoe, "Check out");
  const delayed = await intercepted;
  await hold(olga, 10);
  await delayed.continue();
  await see(zoe, "Seat 10 is taken");

  await zoe.getByRole("radio", { name: "Seat 6", exact: true }).focus();
  for (const key of ["ArrowRight", "Tab", "Enter"]) await zoe.keyboard.press(key);
  await zoe.getByRole("definition").getByText("9", { exact: true }).waitFor(); // 7 and 8 are sold
}, slow);

test("a_member_joins_and_calls_a_gig_off", async () => {
  await follow(olga, "Organise");
  await follow(olga, "Blue Cellar");
  const invitation = await olga.getByLabel("Invitation link").inputValue();
  await zoe.goto(invitation.replace(/\/join.*/, ""));
  await see(zoe, "You are not a member");
  await picture(zoe, "market-denied");
  await zoe.goto(invitation);
  await click(zoe, "Join");
  await click(zoe, "Call off Midnight Jazz Quartet");
  await see(olga, "€0.00");
  await olga.getByText("Refund ·").nth(4).waitFor();
  await picture(olga, "market-org");
  await click(olga, "Remove Zoë");
  await see(zoe, "You are not a member");
}, slow);

test("accounts_subscribe_and_are_deleted", async () => {
  for (const page of [olga, zoe]) await follow(page, "Account");
  await click(olga, "Subscribe");
  await see(olga, "It goes to olga-petrova@example.org");
  await click(olga, "Delete account");
  await see(olga, "Blue Cellar needs a member");
  await picture(olga, "market-account");

  await click(zoe, "Delete account");
  await follow(zoe, "Log in");
  await logIn(zoe, "zoë");
  await follow(zoe, "Tickets");
  await see(zoe, "You have no tickets");
  for (const [route, text] of [["/gigs/none", "no such gig"], ["/tickets/none", "no such ticket"], ["/a/b", "no such page"]]) {
    await zoe.goto(url + route);
    await see(zoe, text);
  }
  assert.deepEqual([...olga.complaints, ...zoe.complaints], []);
  assert.equal(await dev.stop("SIGINT"), 0);
}, slow);

await run({ before: develop });
