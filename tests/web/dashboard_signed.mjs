// The dashboard for who has a signed token.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { open } from "./browser.mjs";
import { startCluster } from "./cluster.mjs";
import { cleanup, run, test } from "./harness.mjs";

const command = path.resolve(process.env.TROUPE_BUILD ?? "build/release", "bin", "troupe");

test("a signed token lets in until it ends, and what is none is named", async () => {
  const cwd = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-signed-"));
  cleanup(() => fs.rmSync(cwd, { recursive: true }));
  const troupe = (words) => execFileSync(command, words.split(" "), { cwd, encoding: "utf8" }).trim();
  troupe("token key");
  fs.writeFileSync(`${cwd}/acl`, "bind observe jwt:olga\n");
  const keys = ["--jwt-keys", `${cwd}/jwks.json`, "--jwt-issuer", "troupe", "--jwt-audience", "troupe"];
  const [node] = await startCluster({ nodes: 1, plugins: ["counter"], settings: ["--acl", `${cwd}/acl`, ...keys] });
  const page = await open(node.url);
  const enter = async (text) => {
    await page.getByLabel("Your token").fill(text);
    await page.keyboard.press("Enter");
  };

  await enter("“eyJ…”");
  await page.getByRole("alert").getByText("without whitespace or quotes").waitFor();
  await enter(`Bearer ${troupe("token sign --for olga --valid 1s")}`);
  await page.getByRole("alert").getByText("expired").waitFor();
  await enter(`Bearer ${troupe(`token sign --for olga --claim padding=${"x".repeat(4000)}`)}`);
  await page.getByText("cluster healthy").waitFor();
  assert.deepEqual(page.complaints, []);
});

await run();
