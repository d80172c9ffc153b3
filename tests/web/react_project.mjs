// The project of `troupe new-kind --react`, used as its README says: install, test, develop, build and deploy.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { freePort } from "../../sdk/typescript/tests/ports.mjs";
import { open, picture } from "./browser.mjs";
import { cleanup, inherited, run, test, until } from "./harness.mjs";

const bin = path.resolve(process.env.TROUPE_BUILD ?? "build/release", "bin");
const env = { ...inherited, PATH: `${bin}:${process.env.PATH}` };
const cwd = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-react-"));
cleanup(() => fs.rmSync(cwd, { recursive: true }));
const file = (name) => path.join(cwd, name);
const slow = { timeoutMs: 400000 };

function sh(command) {
  try {
    return execFileSync("sh", ["-c", command], { cwd, env, encoding: "utf8" });
  } catch (error) {
    console.log(error.stdout);
    throw error;
  }
}

async function submit(page, label, text, button) {
  await page.getByLabel(label).fill(text);
  await page.getByRole("button", { name: button }).click();
}

async function visit(url) {
  const page = await open();
  page.setDefaultTimeout(120000);
  await page.goto(url);
  return page;
}

test("its_test_and_type_check_pass", () => {
  assert.ok(fs.lstatSync(file("node_modules/troupe")).isSymbolicLink());
  assert.match(sh("npm test && npm run check"), /pass 2\b/);
}, slow);

test("two_users_share_a_board_in_development", async () => {
  const [port, httpPort, PORT] = [await freePort(), await freePort(), await freePort()];
  const args = ["dev.js", "--port", port, "--http-port", httpPort, "--set", "worker-wait=3m"];
  const dev = spawn("node", args, { cwd, env: { ...env, PORT }, stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(dev, "close");
  const stop = () => (dev.kill("SIGINT"), closed);
  cleanup(stop);
  let output = "";
  dev.stdout.on("data", (data) => (output += data));
  await until(() => output.includes("call board/1") || dev.exitCode !== null, "troupe dev is ready", 120000);
  assert.equal(dev.exitCode, null, output);
  const url = /Open the application: (\S+)/.exec(output)[1];

  const [ann, zoe] = [await visit(url), await visit(url)];
  await submit(ann, "User name", "ann", "Log in");
  await submit(zoe, "User name", " zoë ", "Log in");
  await zoe.getByText("No messages yet").waitFor();
  await submit(ann, "Message", "Lunch at noon?", "Post");
  await zoe.getByText("Lunch at noon?").waitFor();
  await submit(zoe, "Message", " ", "Post");
  await zoe.getByText("1 to 200 characters").waitFor();
  sh(`troupe call board/1 post '{"text": "Count me in."}' --user bob --timeout 2m --node 127.0.0.1:${port}`);
  await ann.reload();
  await ann.getByText("Count me in.").waitFor();
  await picture(ann, "react-board");
  await ann.getByRole("button", { name: "Remove" }).click();
  await zoe.getByText("Lunch at noon?").waitFor({ state: "detached" });
  await ann.getByRole("button", { name: "Log out" }).click();
  await ann.getByLabel("User name").waitFor();
  await picture(ann, "react-login");
  for (const page of [ann, zoe]) {
    assert.deepEqual(page.complaints, []);
    await page.close();
  }
  assert.deepEqual(await stop(), [0, null]);
}, slow);

test("the_built_page_needs_a_signed_token", async () => {
  sh("npm run build && troupe token key");
  const [http, rpc] = [await freePort(), await freePort()];
  const url = `http://127.0.0.1:${http}`;
  const settings = ["jwt-keys=jwks.json", "jwt-issuer=troupe", "jwt-audience=troupe", "worker-wait=3m",
    `http-listen=127.0.0.1:${http}`, `listen=127.0.0.1:${rpc}`];
  const args = ["start", "app.ts", ...settings.flatMap((each) => ["--set", each])];
  const node = spawn("troupe", args, { cwd, env, stdio: ["ignore", "inherit", "inherit"] });
  const closed = once(node, "close");
  cleanup(() => (node.kill(), closed));
  const isReady = () => fetch(`${url}/readyz`).then((reply) => reply.ok, () => false);
  await until(() => node.exitCode !== null || isReady(), "troupe start is ready", 120000);
  assert.equal(node.exitCode, null, "troupe start has exited");
  assert.equal((await fetch(`${url}/v1/view/board/1`)).status, 401);
  const page = await visit(`${url}/boards/1`);
  await submit(page, "Access token", "dev:ann", "Log in");
  await page.getByRole("alert").getByText("token").waitFor();
  await submit(page, "Access token", sh("troupe token sign --for ann --valid 12h").trim(), "Log in");
  await submit(page, "Message", "Deployed.", "Post");
  await page.getByText("Deployed.").waitFor();
  assert.deepEqual(page.complaints, []);
}, slow);

await run({ before: () => sh("troupe new-kind board --react --dir . && npm install --no-audit --no-fund --prefer-offline") });
