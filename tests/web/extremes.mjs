// gigbook's pages and the dashboard with what nobody plans for: the longest names, a wrong day, a full node.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { looks, open, pictures } from "./browser.mjs";
import { call, startCluster } from "./cluster.mjs";
import { run, test, until } from "./harness.mjs";

const web = path.join(path.dirname(fileURLToPath(import.meta.url)), "../../apps/gigbook/web/dist");
const day = new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10);
const [venue, user, other] = ["V", "U", "O"].map((letter) => letter + "w".repeat(240));
const name = "N" + "w".repeat(199);
let node;

// Runs in the page. Returns the elements that reach beyond the card or the window that they are in, and tables that
// are much wider than a desktop's window. What is cut off or scrolls is within its box.
function overflowing() {
  const isClipped = (element, card) => {
    for (let up = element.parentElement; up !== card; up = up.parentElement)
      if (getComputedStyle(up).overflowX !== "visible") return true;
    return false;
  };
  const beyond = [...document.body.querySelectorAll("*")].filter((element) => {
    const card = element.parentElement.closest(".card, dialog, body");
    const { right, width } = element.getBoundingClientRect();
    if (element.matches("table") && width > 1500) return true;
    return width > 0 && right > card.getBoundingClientRect().right + 1 && !isClipped(element, card);
  });
  const wide = document.documentElement.scrollWidth > document.documentElement.clientWidth ? ["the page"] : [];
  return [...wide, ...beyond.map((element) => element.outerHTML.slice(0, 60))];
}

// pages: a picture's name, an address, and a selector of what is there when the page has its data.
async function checkLayout(pages) {
  const page = await open();
  const found = [];
  await page.route("**/v1/whoami*", (route) => route.fulfill({ json: { caller: user, operate: true } }));
  fs.mkdirSync(pictures, { recursive: true });
  for (const [title, address, selector] of pages) {
    await page.goto(`${node.url}/${address}`);
    await page.locator(selector).first().waitFor();
    for (const { look, viewport } of looks.filter(({ colorScheme }) => colorScheme === "light")) {
      await page.setViewportSize(viewport);
      const beyond = await page.evaluate(overflowing);
      found.push(...beyond.slice(0, 3).map((what) => `${title} (${look}): ${what}`));
      if (beyond.length > 0 || process.env.TROUPE_ALL_PICTURES)
        await page.screenshot({ path: path.join(pictures, `long-${title}-${look}.png`), fullPage: true });
    }
  }
  assert.deepEqual([...found, ...page.complaints], []);
  await page.context().close();
}

test("long_names_stay_within_gigbook", () =>
  checkLayout([
    ["venue", `app/?venue=${venue}&day=${day}`, `.slots :text("${other}")`],
    ["user", `app/?user=${user}`, ".gigs > li"],
    ["missing", `app/?venue=${other}`, ':text("No such venue")'],
  ]));

test("long_names_stay_within_the_dashboard", async () => {
  const visitor = setInterval(() => call(node, `venue/${venue}`, "get").catch(() => {}), 200); // for the page "Hot"
  await checkLayout([
    ["cluster", "#/cluster", "td .node"],
    ["node", `#/?node=${node.name}`, ".figures"],
    ["kind", "#/kind/venue", `td :text("${venue}")`],
    ["hot", "#/hot", `td :text("${venue}")`],
    ["entity", `#/entity/venue/${venue}`, `.json :text("${name}")`],
    ["topics", "#/topics", "td .node"],
    ["log", "#/log", ".lines li"],
  ]).finally(() => clearInterval(visitor));
});

test("a_day_that_does_not_exist_is_named", async () => {
  const page = await open(`${node.url}/app/?venue=${venue}&day=2027-13-01`);
  await page.getByRole("alert").getByText("There is no day “2027-13-01”").waitFor();
  await page.locator(".slots > li").first().waitFor();
  assert.deepEqual(page.complaints, []);
  await page.context().close();
});

test("an_event_source_comes_back_to_a_node_that_was_full", async () => {
  const [small] = await startCluster({ nodes: 1, web, settings: ["--http-streams-max", "1"] });
  const page = await open(`${small.url}/livez`);
  await page.evaluate(async () => {
    const told = (source, type) => new Promise((resolve) => source.addEventListener(type, resolve));
    const first = new EventSource("/v1/watch?topic=a");
    await told(first, "open");
    const second = new EventSource("/v1/watch?topic=b");
    second.addEventListener("event", () => (window.hasHeard = true));
    await Promise.race([told(second, "moved"), told(second, "error")]);
    first.close();
  });
  const publish = () => fetch(`${small.url}/v1/topic/b`, { method: "POST", body: "x" }).then((answer) => answer.text());
  await until(async () => (await publish()) && page.evaluate(() => window.hasHeard), "an event", 60000);
  await page.context().close();
});

await run({
  before: async () => {
    [node] = await startCluster({ nodes: 1, web, name: "w".repeat(61) });
    await call(node, `venue/${venue}`, "create", { name });
    await call(node, `user/${user}`, "create", { name, bio: "w".repeat(1000) });
    for (const [time, who] of [["18:00", user], ["20:00", other]])
      await call(node, `venue/${venue}`, "book", { slot: `${day}T${time}Z`, user: who });
  },
});
