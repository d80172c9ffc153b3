// The page that `troupe new-kind --typescript` writes, as `troupe dev` shows it: two browsers see what one of them writes, and
// get the next page when its file is saved.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { checkAccessible, open } from "./browser.mjs";
import { abort, cleanup, run, test, until } from "./harness.mjs";

const root = path.join(path.dirname(fileURLToPath(import.meta.url)), "../..");
const build = path.resolve(process.env.TROUPE_BUILD ?? path.join(root, "build/release"));
const troupe = path.join(build, "bin/troupe");
let shop, address;

function skip(why) {
  console.log(`skipped: ${why}`);
  process.exit(77);
}

async function start() {
  if (!fs.existsSync(path.join(build, "share/troupe/typescript/package.json")))
    skip("this build has no package for TypeScript: `cmake --build` says why");
  const work = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-"));
  cleanup(() => fs.rmSync(work, { recursive: true }));
  shop = path.join(work, "shop");
  execFileSync(troupe, ["new-kind", "shop", "--typescript"], { cwd: work });
  const dev = spawn(troupe, ["dev", "app.ts"], { cwd: shop, stdio: ["ignore", "pipe", "inherit"] });
  const end = new Promise((resolve) => dev.once("exit", resolve));
  cleanup(() => (dev.kill("SIGINT"), end));
  let said = "";
  dev.stdout.on("data", (data) => (said += data));
  dev.once("close", (code, signal) => dev.killed || abort(`troupe dev exited with ${signal ?? code}:\n${said}`));
  address = await until(() => /http:\S+\/app\//.exec(said)?.[0], "the page's address", 60000);
}

test("two_browsers_see_what_one_writes", async () => {
  const pages = [await open(address), await open(address)];
  await pages[0].getByText("Nothing has been written yet").waitFor();
  await pages[0].getByLabel("Text").fill("hello");
  await pages[0].getByRole("button", { name: "Write" }).click();
  for (const page of pages) await page.getByText("hello (change 1)").waitFor();
  await pages[1].getByRole("button", { name: "Write" }).click();
  await pages[1].getByText("text: must not be empty").waitFor();
  await checkAccessible(pages[0]);
  for (const page of pages) assert.deepEqual(page.complaints, []);
});

test("a_saved_page_is_shown_at_once", async () => {
  const page = await open();
  let isWatching = false;
  page.on("websocket", (socket) => socket.on("framesent", () => (isWatching = true)));
  await page.goto(address);
  await until(() => isWatching, "the page watches for changes");
  await page.getByText("hello (change 1)").waitFor();
  const file = path.join(shop, "page/page.ts");
  const draft = path.join(shop, ".page");
  fs.writeFileSync(draft, fs.readFileSync(file, "utf8").replace("change ${changes}", "version ${changes}"));
  fs.renameSync(draft, file); // a single change
  await page.getByText("hello (version 1)").waitFor();
  assert.deepEqual(page.complaints, []);
});

test("a_page_that_needs_a_bundler_says_so", async () => {
  const scripts = { "lit.ts": 'import "lit";', "main.tsx": "export default <p />;" };
  const draft = path.join(shop, ".draft");
  fs.mkdirSync(draft);
  for (const [name, code] of Object.entries(scripts)) {
    fs.writeFileSync(path.join(draft, name), code);
    fs.writeFileSync(path.join(draft, `${name}.html`), `<!doctype html><script type="module" src="${name}"></script>`);
  }
  fs.renameSync(draft, path.join(shop, "page/more")); // a single change
  const page = await open();
  await page.addInitScript("window.WebSocket = class {}"); // a reload would interrupt the navigation
  for (const name of Object.keys(scripts)) {
    const url = `${address}more/${name}.html`;
    await until(async () => (await (await fetch(url)).text()).includes(`src="${name}`), url, 60000);
    await page.goto(url);
    await page.getByText("a bundler, such as Vite").waitFor();
  }
});

await run({ before: start });
