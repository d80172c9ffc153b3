// troupe/react under StrictMode, against a real node with an ACL. The page is rendered here and hydrated in the browser.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import { createRequire } from "node:module";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { open } from "./browser.mjs";
import { startCluster } from "./cluster.mjs";
import { cleanup, run, test, until } from "./harness.mjs";

const here = fileURLToPath(new URL(".", import.meta.url));
const sdk = path.resolve(process.env.TROUPE_BUILD ?? "build/release", "share/troupe/typescript");
const PATIENCE_MS = 120000;

const kind = `
  import { Entity, index } from "troupe";
  export class Item extends Entity {
    static calls = { put: "durable" };
    static byShelf = index(this, { by: "shelf", order: "at" });
    shelf = "";
    at = 0;
    put(shelf) { this.shelf = shelf; }
  }
  export class Tally extends Entity {
    static calls = { add: "durable", erase: "durable", readers: "read" };
    total = 0;
    add({ by }) { this.total += by; this.publish({ by }); }
    erase() { this.publish({ by: -this.total }); this.delete(); }
    readers() { return [{ seq: 1, value: this.caller.name }]; }
    view() { return { id: this.id, total: this.total }; }
  }`;
const common = `
  import { Client } from "troupe/browser";
  import { app, list, renders } from "./react_page.mjs";
  const connect = (user) => new Client("", { token: user.repeat(15), timeout: ${PATIENCE_MS} });
  const clients = { ann: connect("ann"), bob: connect("bob"), shared: connect("ann") };
  const initialView = () => ({ id: "a", total: 99 });
  const first = app({ user: "ann", client: clients.ann, id: "a", initialView: initialView() });`;
const server = `${common}
  import { renderToString } from "react-dom/server";
  clients.ann.watch = clients.ann.view = () => { throw new Error("a request on the server"); };
  export const html = renderToString(first);`;
const browser = `${common}
  import { flushSync } from "react-dom";
  import { hydrateRoot } from "react-dom/client";
  console.error = (...words) => reportError(new Error(words.join(" ")));
  const root = hydrateRoot(document.querySelector("main"), first);
  const show = (user, id) => root.render(app({ user, client: clients[user], id, initialView: initialView() }));
  const signIn = (user) => {
    flushSync(() => {
      clients.shared.token = user.repeat(15);
      root.render(app({ user, client: clients.shared, id: "a", initialView: initialView() }));
    });
  };
  const showBlank = (id) => {
    flushSync(() => root.render(app({ user: "ann", client: clients.ann, id, initialView: { id: "", total: 0 } })));
    return document.querySelector("p").textContent;
  };
  Object.assign(window, { clients, list, renders, root, show, showBlank, signIn });`;

let node, page, html;
const streams = new Set();

async function start() {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-react-"));
  cleanup(() => fs.rmSync(folder, { recursive: true }));
  const file = (name) => path.join(folder, name);
  fs.mkdirSync(file("node_modules"));
  fs.symlinkSync(sdk, file("node_modules/troupe"));
  const bundle = (contents, out, platform) => build({
    stdin: { contents, resolveDir: here }, outfile: file(out), platform, bundle: true, logLevel: "error",
    nodePaths: [file("node_modules"), path.join(here, "node_modules")],
  });
  await Promise.all([bundle(server, "server.cjs", "node"), bundle(browser, "web/page.js", "browser")]);
  ({ html } = createRequire(import.meta.url)(file("server.cjs")));
  fs.writeFileSync(file("web/index.html"), `<!doctype html><main>${html}</main><script src="page.js"></script>`);
  fs.writeFileSync(file("app.mjs"), kind);
  const token = (user) => `token ${createHash("sha256").update(user.repeat(15)).digest("hex")} ${user}\n`;
  fs.writeFileSync(file("acl"), `${token("ann")}${token("bob")}${token("eve")}bind write ann\nbind write eve\nbind observe bob\n`);
  const settings = ["--acl", file("acl"), "--worker", `${process.execPath} ${sdk}/dist/worker/main.js ${file("app.mjs")}`];
  [node] = await startCluster({ nodes: 1, plugins: [], web: file("web"), settings });
  page = await open();
  page.setDefaultTimeout(PATIENCE_MS);
  page.on("request", (request) => request.url().includes("/v1/watch") && streams.add(request));
  for (const end of ["requestfinished", "requestfailed"]) page.on(end, (request) => streams.delete(request));
  await page.goto(`${node.url}/app/`);
}

const show = (...args) => page.evaluate((args) => window.show(...args), args);
const add = (id, by) => page.evaluate(([id, by]) => window.clients.ann.get("tally", id).add({ by }), [id, by]);

async function expect(text) {
  for (const name of ["read", "reduced"]) await page.getByText(`${name} ${text}`, { exact: true }).waitFor();
  assert.deepEqual(page.complaints, []);
}

test("a_page_from_the_server_becomes_live", async () => {
  assert.equal(html, "<p>read connecting 99</p><p>reduced connecting 99</p><output></output>");
  await expect("live 0");
  await Promise.all(Array.from({ length: 10 }, () => add("a", 1)));
  await expect("live 10");
});

test("no_render_has_the_view_of_another_id_or_user", async () => {
  const odd = "b/ü, :?";
  await add(odd, 1);
  await show("ann", odd);
  await expect("live 1");
  await add(odd, 1);
  await expect("live 2");
  await page.evaluate((id) => window.clients.ann.get("tally", id).erase(), odd);
  await expect("live 0");
  await show("ann", null);
  await expect("idle -");
  await add("a", 1);
  for (const [user, text] of [["ann", "live 11"], ["bob", "failed PERMISSION_DENIED"], [null, "idle -"], ["ann", "live 11"]]) {
    await show(user, "a");
    await expect(text);
  }
  const renders = await page.evaluate(() => window.renders);
  assert.deepEqual(renders.filter(({ user, id, view }) => view && (user !== "ann" || view.id !== id)), []);
});

test("no_render_has_the_data_of_the_user_before_a_token_change", async () => {
  await page.evaluate(() => (window.renders.length = 0));
  for (const [user, text] of [["ann", "live 11"], ["eve", "live 11"], ["bob", "failed PERMISSION_DENIED"], ["ann", "live 11"]]) {
    await page.evaluate((user) => window.signIn(user), user);
    await expect(text);
    if (user !== "bob") await page.locator("output", { hasText: user }).waitFor();
  }
  const renders = await page.evaluate(() => window.renders);
  assert.deepEqual(renders.filter(({ user, view, reader }) => (view && user === "bob") || (reader && reader !== user)), []);
  await page.evaluate(() => (window.clients.shared.token = "")); // the hooks have to notice this by themselves
  await expect("failed UNAUTHENTICATED");
  await show("ann", "a");
  await expect("live 11");
});

test("a_blank_initial_view_is_shown_for_every_id", async () => {
  for (const id of ["d", "e"]) assert.equal(await page.evaluate((id) => window.showBlank(id), id), "read connecting 0");
  await show("ann", "a");
  await expect("live 11");
});

test("a_list_is_live_and_never_has_the_rows_of_another_query", async () => {
  const put = (id, shelf) => page.evaluate(([id, shelf]) => window.clients.ann.get("item", id).put(shelf), [id, shelf]);
  const list = (eq, from = 0) => page.evaluate((props) => window.root.render(window.list({ ...props, client: window.clients.ann })), { eq, from });
  const button = (name) => page.getByRole("button", { name, exact: true });
  for (const id of "abc") await put(id, "top");
  await page.evaluate(() => window.clients.ann.query("item", "byShelf", { eq: "top" })); // waits until the index is built
  await list("top");
  await button("top live ab").click();
  await button("top live abc").waitFor();
  await list("top");
  await put("a", "low");
  await button("top live bc").waitFor();
  for (const [text, ...props] of [["low live a", "low"], ["undefined idle"], ["low failed INVALID_ARGUMENT", "low", NaN]]) {
    await list(...props);
    await button(text).waitFor();
  }
  const texts = await page.evaluate(() => window.renders.filter((text, i, all) => typeof text === "string" && text !== all[i - 1]));
  assert.deepEqual(texts, [
    "top connecting", "top live ab", "top live abc", "top live bc", "low connecting", "low live a", "undefined idle", "low failed INVALID_ARGUMENT",
  ]);
  await list("top", null);
  await button(/top failed .* round a bound/).waitFor();
  await show("ann", "a");
  await expect("live 11");
});

test("the_view_remains_while_the_node_restarts", async () => {
  await node.stop();
  await expect("reconnecting 11");
  await node.start();
  await add("a", 1);
  await expect("live 12");
});

test("closing_the_client_or_unmounting_ends_the_subscription", async () => {
  await page.evaluate(() => window.clients.ann.close());
  await expect("idle -");
  await show("ann", "c");
  await expect("live 0");
  await page.evaluate(() => window.root.unmount());
  await until(() => streams.size === 0, "all streams are closed", PATIENCE_MS);
});

await run({ before: start });
