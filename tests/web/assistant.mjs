// The assistant example under `troupe dev`, in two browsers. The test decides when the model sends each token.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { PassThrough } from "node:stream";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "esbuild";
import { freePort } from "../../sdk/typescript/tests/ports.mjs";
import { checkAccessible, open, picture } from "./browser.mjs";
import { cleanup, run, test, until } from "./harness.mjs";

const PATIENCE_MS = 120000;
const slow = { timeoutMs: 400000 };
const source = (name) => fileURLToPath(new URL(`../../${name}`, import.meta.url));
const built = (name) => path.resolve(process.env.TROUPE_BUILD ?? "build/release", name);
const cwd = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-assistant-"));
cleanup(() => fs.rmSync(cwd, { recursive: true }));
const file = (name) => path.join(cwd, name);

const requests = [];
const pages = [];
let url, output = "";

// Lets a test fill a chat in one call, and adds a table for the dashboard.
const FILL = `seen = table<number>();
  fill() {
    while (this.messages.next <= 50) {
      this.seen.set("key " + (100 + this.messages.next), 0);
      this.add({ role: "assistant", content: "message " + this.messages.next });
    }
  }
  static override calls = { fill: "durable",`;

async function install() {
  fs.cpSync(source("sdk/typescript/examples/assistant"), cwd, { recursive: true });
  const code = fs.readFileSync(file("app.ts"), "utf8").replace("static override calls = {", FILL).replace("{ say: SELF", '{ fill: "@anybody", say: SELF');
  fs.writeFileSync(file("app.ts"), `import { table } from "troupe";\n${code}`);
  fs.writeFileSync(file("package.json"), '{"type":"module"}');
  fs.mkdirSync(file("node_modules"));
  fs.symlinkSync(built("share/troupe/typescript"), file("node_modules/troupe"));
  await build({
    entryPoints: [file("page.tsx")], outdir: file("page"), bundle: true, minify: true, jsx: "automatic",
    preserveSymlinks: true, nodePaths: [source("tests/web/node_modules")],
  });
  await build({ entryPoints: [file("stand-in.ts")], outdir: cwd });
}

async function startModel() {
  const { serve } = await import(pathToFileURL(file("stand-in.js")));
  const server = serve(0, (messages, signal) => {
    const tokens = new PassThrough({ objectMode: true });
    requests.push({ messages, signal, tokens });
    return tokens;
  });
  server.keepAliveTimeout = 0; // closing an idle connection could race with the next request
  await once(server, "listening");
  return server;
}

async function start() {
  await install();
  const model = await startModel();
  const [port, httpPort] = [await freePort(), await freePort()];
  const args = ["dev", "app.ts", "--port", port, "--http-port", httpPort, "--set", "worker-wait=3m", "--set", "worker-timeout=1m",
    "--set", "lease-ttl=1m"];
  const env = { ...process.env, LLM_URL: `http://127.0.0.1:${model.address().port}/v1`, LLM_KEY: "" };
  const dev = spawn(built("bin/troupe"), args, { cwd, env, stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(dev, "close");
  cleanup(() => (model.close().closeAllConnections(), dev.kill("SIGINT"), closed));
  dev.stdout.on("data", (data) => (output += data));
  await until(() => output.includes("call chat/") || dev.exitCode !== null, "troupe dev is ready", PATIENCE_MS);
  assert.equal(dev.exitCode, null, output);
  url = `http://127.0.0.1:${httpPort}`;
  pages.push(await open(), await open());
  for (const page of pages) {
    page.setDefaultTimeout(PATIENCE_MS);
    await page.goto(`${url}/app/`);
  }
}

async function nextRequest() {
  await until(() => requests.length > 0, "the model gets a request", PATIENCE_MS);
  return requests.shift();
}

async function ask(text) {
  await pages[0].getByLabel("Message").fill(text);
  await pages[0].getByRole("button", { name: "Send" }).click();
  return nextRequest();
}

async function expect(text) {
  for (const page of pages) {
    await page.getByText(text, { exact: true }).waitFor();
    assert.deepEqual(page.complaints, []);
  }
}

test("the_kind_has_at_most_40_lines", () => {
  const code = fs.readFileSync(source("sdk/typescript/examples/assistant/app.ts"), "utf8");
  assert.ok(code.trimEnd().split("\n").length <= 40);
});

test("tokens_are_live_and_outlast_a_page_reload_and_new_code", async () => {
  const { tokens } = await ask("What is a task?");
  tokens.write("Long work");
  await expect("Long work");
  await pages[1].reload();
  await expect("Long work");

  const code = fs.readFileSync(file("app.ts"), "utf8");
  fs.writeFileSync(file("app.ts"), code.replace("a message must", "each message must"));
  const empty = { method: "POST", headers: { "content-type": "application/json", authorization: "Bearer dev:2" }, body: '{"text": ""}' };
  const refusal = async () => (await fetch(`${url}/v1/call/chat/2/say`, empty)).text();
  await until(async () => (await refusal()).includes("each message must"), "the new code serves", PATIENCE_MS);
  tokens.write(" that doesn’t block");
  await expect("Long work that doesn’t block");
  tokens.end(" its entity.");
  await expect("Long work that doesn’t block its entity.");
  assert.equal(requests.length, 0);
}, slow);

test("a_broken_stream_starts_over_and_stop_aborts_the_request", async () => {
  const broken = await ask("Tell me a story.");
  assert.deepEqual(broken.messages.map(({ role }) => role), ["user", "assistant", "user"]);
  broken.tokens.write("Long ago");
  await expect("Long ago");
  broken.tokens.destroy();
  const { tokens, signal } = await nextRequest();
  tokens.write("Once upon a time");
  await expect("Once upon a time");
  await pages[1].getByRole("button", { name: "Stop" }).click();
  await until(() => signal.aborted, "the model's connection closes", PATIENCE_MS);
  await expect("Stopped");
  await expect("Once upon a time");
  await picture(pages[0], "assistant");
}, slow);

test("older_messages_load_on_scroll", async () => {
  const [page] = pages;
  await pages[1].close();
  const fill = () => page.request.post(`${url}/v1/call/chat/long/fill`, { data: {}, timeout: PATIENCE_MS });
  await until(async () => (await fill()).ok(), "the chat is filled", PATIENCE_MS);
  await page.goto(`${url}/app/?chat=long`);
  for (const first of [31, 11, 1]) {
    await page.getByText(`message ${first}`, { exact: true }).waitFor();
    const expected = Array.from({ length: 51 - first }, (_, i) => `message ${first + i}`);
    assert.deepEqual(await page.locator("article p").allTextContents(), expected);
    await page.getByRole("log").evaluate((log) => log.scrollTo(0, -log.scrollHeight));
  }
  assert.deepEqual(page.complaints, []);
}, slow);

test("the_dashboard_pages_through_entries", async () => {
  const [page] = pages;
  await page.goto(`${url}/#/entity/chat/long`);
  async function press(collection, button, firstKey, rows) {
    const card = page.getByRole("region", { name: collection });
    await card.getByRole("button", { name: button }).click();
    await card.locator("td").first().getByText(firstKey, { exact: true }).waitFor();
    assert.equal(await card.locator("tbody tr").count(), rows);
  }
  await press("log messages", "Older", "30", 20);
  await press("log messages", "Older", "10", 10);
  await press("log messages", "Newer", "30", 20);
  await press("table seen", "Next", '"key 121"', 20);
  await page.getByLabel("After key").fill("key 147");
  await press("table seen", "Go", '"key 148"', 3);
  await checkAccessible(page);
  assert.deepEqual(page.complaints, []);
}, slow);

await run({ before: start });
