// The dashboard of real nodes, as a person uses it: it shows what is, follows what changes, acts only after a question,
// and asks nothing while nobody looks.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { docs, forDocs, open, picture } from "./browser.mjs";
import { call, startCluster } from "./cluster.mjs";
import { cleanup, run, test, until } from "./harness.mjs";

const nodes = await startCluster({ nodes: 3, plugins: ["gigbook", "mistake"] });
const [first, second, third] = nodes;
const places = { amager: "Amager", brixton: "Brixton", "café 7/8": "Café 7/8" };

for (const [id, name] of Object.entries(places)) {
  await call(first, `venue/${encodeURIComponent(id)}`, "create", {
    name,
    country: "DK",
    latitude: 55.6,
    longitude: 12.6,
    population: 9000,
  });
  for (let day = 10; day < 20; day++)
    await call(first, `venue/${encodeURIComponent(id)}`, "book", {
      slot: `2030-05-${day}T20:00Z`,
      user: `${day}`,
      reference: `${id}-${day}`,
    });
}

// People who look at venues and book them, so that there is something to see.
let visitors = true;
cleanup(() => {
  visitors = false;
});
async function visit(name, pauseMs) {
  while (visitors) {
    const method = Math.random() < 0.8 ? "get" : "bookings";
    await call(second, `venue/${encodeURIComponent(name)}`, method).catch(() => {}); // a node may be stopping
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}
Object.keys(places).forEach((name, at) => visit(name, 15 * (at + 1)));

const PATIENCE = { timeoutMs: 180000 }; // pictures take their time on a busy machine

// A page, and what is done with it; closed afterwards, for an open one goes on asking and drawing.
async function see(url, use) {
  const page = await open();
  try {
    await page.goto(url);
    await use(page);
    assert.deepEqual(page.complaints, []);
  } finally {
    await page.context().close();
  }
}
// Charts of nodes that have just been started would show little.
if (docs) await new Promise((resolve) => setTimeout(resolve, 6 * 60000));

const look = (hash, use) => () => see(`${first.url}/${hash}`, use);

test(
  "cluster_shows_nodes_and_who_owns_what",
  look("#/cluster", async (page) => {
    for (const node of nodes) await page.getByRole("row", { name: node.name }).getByText("active").waitFor();
    const ring = page.getByRole("img", { name: /Partition owners/ });
    const owned = (await ring.getAttribute("aria-label"))
      .match(/[\d,]+(?= partition)/g)
      .map((text) => Number(text.replace(",", "")));
    assert.equal(
      owned.reduce((sum, part) => sum + part, 0),
      4096,
    );
    await picture(page, "dashboard-cluster");
  }),
  PATIENCE,
);

test(
  "partitions_are_seen_as_they_move",
  look("#/cluster", async (page) => {
    await page.getByRole("img", { name: /Partition owners/ }).waitFor();
    const ask = (method) => fetch(`${third.url}/v1/cluster/${method}`, { method: "POST" });
    assert.equal((await ask("drain")).status, 200);
    await page.getByText(`${third.name}: drained by an operator`).waitFor();
    await page
      .getByRole("listitem")
      .filter({ hasText: "partitions" })
      .filter({ hasText: third.name })
      .filter({ hasNotText: "drained by an operator" })
      .first()
      .waitFor();
    await forDocs(page, "moves", 880);
    assert.equal((await ask("undrain")).status, 200);
    await page.getByText("cluster healthy").waitFor();
  }),
  PATIENCE,
);

test(
  "no_verdict_before_the_nodes_are_heard_and_one_box_for_one_cause",
  async () => {
    const page = await open();
    const away = {
      cause: "store_away",
      level: "critical",
      title: "The database cannot be reached",
      text: "renewing the lease does not work",
      advice: "Start the database.",
      avoid: "Do not restart nodes.",
    };
    let answer;
    const answering = new Promise((resolve) => (answer = resolve));
    await page.route(/\/v1\/.*\/status(\?|$)/, async (route) => {
      await answering;
      await route.fulfill({ json: { name: "any", troubles: [away] } }).catch(() => {}); // the page may have given up
    });
    await page.goto(`${first.url}/#/cluster`);
    await page.getByText("health unknown").waitFor();
    assert.equal(await page.getByRole("term").first().textContent(), "Failed calls");
    answer();
    await page.getByText("1 problem").waitFor();
    assert.equal(await page.getByRole("heading", { name: away.title }).count(), 1);
    await page.getByText(away.avoid).waitFor();
    await page.context().close();
  },
  PATIENCE,
);

const pages = {
  node: [`#/?node=${second.name}`, "Calls"],
  kinds: ["#/kinds", "venue"],
  kind: ["#/kind/venue", "bookings"],
  hot: ["#/hot", "venue.get"],
  topics: ["#/topics", "Listen"],
  store: ["#/store", "Commits"],
  log: ["#/log", "serving"],
};
for (const [name, [hash, text]] of Object.entries(pages))
  test(
    `page_${name}_is_whole`,
    look(hash, async (page) => {
      await page.getByRole("main").getByText(text).first().waitFor();
      await until(async () => (await page.getByText("Loading…").count()) === 0, `all of ${name} is there`);
      await picture(page, `dashboard-${name}`);
      if (name === "kind") await forDocs(page, name, 1640);
      assert.equal(await page.getByRole("alert").count(), 0, `${name} shows an error`);
    }),
    PATIENCE,
  );

test(
  "trails_are_shown",
  look("#/store", async (page) => {
    const rows = page.getByRole("region", { name: "Trails", exact: true }).getByRole("row");
    await until(async () => (await rows.filter({ hasText: "of 256" }).count()) === 3, "each node shows its trail");
  }),
  PATIENCE,
);

test(
  "a_topic_is_heard",
  look("#/topics", async (page) => {
    await page.getByLabel("Topic", { exact: true }).fill("venue:amager");
    await page.getByRole("button", { name: "Listen" }).click();
    await page.getByRole("listitem").filter({ hasText: "view" }).waitFor();
    await call(second, "venue/amager", "book", { slot: "2030-06-01T20:00Z", user: "zoe" });
    await page.getByRole("listitem").filter({ hasText: "event" }).filter({ hasText: "zoe" }).waitFor();
  }),
  PATIENCE,
);

test(
  "an_entity_is_found_and_stopped_by_keyboard",
  look("#/entity", async (page) => {
    await page.getByLabel("Kind").selectOption("venue");
    await page.getByRole("textbox", { name: "Id", exact: true }).fill("café 7/8");
    await page.keyboard.press("Enter");
    await page.getByText('"Café 7/8"').waitFor();
    await picture(page, "dashboard-entity");
    await page.getByRole("button", { name: "Stop" }).focus();
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "Stop venue/café 7/8?" }).waitFor();
    await page.keyboard.press("Enter");
    await page.getByText("Stopped.").waitFor();
  }),
  PATIENCE,
);

test(
  "a_table_sorts_and_filters",
  look("#/kinds", async (page) => {
    const names = () => page.getByRole("row").locator("td:first-child").allTextContents();
    await page.getByRole("button", { name: "Kind", exact: true }).click();
    await until(async () => (await names()).join() === "mistake,user,venue", "sorted by name");
    await page.getByRole("button", { name: "Kind", exact: true }).click();
    await until(async () => (await names()).join() === "venue,user,mistake", "the other way round");
    await page.getByRole("searchbox", { name: "Find a kind" }).fill("ven");
    await until(async () => (await names()).join() === "venue", "filtered");
    await page.getByRole("searchbox", { name: "Find a kind" }).fill("nothing");
    await page.getByText("Nothing matches").waitFor();
  }),
  PATIENCE,
);

test(
  "a_page_that_nobody_sees_asks_nothing",
  async () => {
    const page = await open();
    await page.clock.install();
    await page.goto(first.url);
    await page.getByText("cluster healthy").waitFor();
    let asked = 0;
    page.on("request", () => asked++);
    const show = (hidden) =>
      page.evaluate((is) => {
        Object.defineProperty(document, "hidden", { configurable: true, get: () => is });
        document.dispatchEvent(new Event("visibilitychange"));
      }, hidden);
    await until(() => asked > 5, "it asks while it is seen");
    await show(true);
    await page.waitForLoadState("networkidle"); // half a second without a request; what was under way has ended
    asked = 0;
    await page.clock.runFor(60000);
    assert.equal(asked, 0);
    await show(false);
    await until(() => asked > 0, "it asks again when it is seen");
    await page.context().close();
  },
  PATIENCE,
);

test(
  "a_node_that_is_away_is_told",
  () =>
    see(second.url, async (page) => {
      await page.getByText("cluster healthy").waitFor();
      await second.stop();
      await page.getByRole("alert").getByText("cannot be reached").waitFor();
      await second.start();
      await page.getByRole("alert").waitFor({ state: "detached" });
    }),
  PATIENCE,
);

test(
  "who_may_not_look_can_use_another_token",
  async () => {
    const acl = path.join(fs.mkdtempSync(path.join(os.tmpdir(), "troupe-acl-")), "acl");
    cleanup(() => fs.rmSync(path.dirname(acl), { recursive: true }));
    const hash = (token) => createHash("sha256").update(token).digest("hex");
    fs.writeFileSync(
      acl,
      `bind write ann\ntoken ${hash("anns")} ann\nbind observe olga\ntoken ${hash("olgas")} olga\n`,
    );
    const [node] = await startCluster({ nodes: 1, settings: ["--acl", acl] });
    await see(node.url, async (page) => {
      await page.getByLabel("Your token").fill("anns");
      await page.keyboard.press("Enter");
      await page.getByText("Access denied").waitFor();
      await picture(page, "dashboard-not-allowed", { fullPage: false });
      await page.getByRole("button", { name: "Use another token" }).click();
      await page.getByLabel("Your token").fill("olgas");
      await page.keyboard.press("Enter");
      await page.getByText("cluster healthy").waitFor();
    });
    await node.stop();
  },
  PATIENCE,
);

await run();
