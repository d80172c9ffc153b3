/** Both clients in Deno and Bun, against a real node. `tools/dev/extra-programs` installs the runtimes. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { DEADLINE_MS } from "../children.ts";
import { Cluster, freeAddress, newFolder, troupe } from "../client_cluster.ts";
import { needs } from "../node.ts";

const RUNTIMES = { deno: ["run", "--allow-all", "--cached-only"], bun: ["run", "--no-install"] };

/** Starts a node in a folder that also has the package and the program `deno_bun_client.mjs`. */
async function start(t: TestContext, options: string, folder = newFolder()): Promise<Cluster> {
  writeFileSync(join(folder, "package.json"), '{"dependencies":{"troupe":"*"}}');
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(fileURLToPath(new URL("../..", import.meta.url)), join(folder, "node_modules/troupe"));
  copyFileSync(new URL("deno_bun_client.mjs", import.meta.url), join(folder, "client.mjs"));
  const cluster = await Cluster.start(1, options, folder);
  t.after(() => cluster.stop());
  return cluster;
}

for (const [runtime, words] of Object.entries(RUNTIMES)) {
  const run = async ({ folder }: Cluster, from: string, address: string, absent: string, options = {}) => {
    const env = { ...process.env, DENO_DIR: join(folder, "cache"), DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" };
    const args = [...words, "client.mjs", from, address, absent, JSON.stringify({ timeout: DEADLINE_MS, ...options })];
    const { stdout } = await promisify(execFile)(runtime, args, { cwd: folder, env, timeout: DEADLINE_MS });
    assert.equal(stdout, "Handle(counter/a)\n");
  };

  test(`${runtime}: troupe`, needs(runtime), async (t) => {
    const cluster = await start(t, "");
    await run(cluster, "troupe", cluster.address, await freeAddress());
  });

  test(`${runtime}: troupe with certificates`, needs(runtime), async (t) => {
    const folder = newFolder();
    for (const command of ["cert ca --cluster shop", "cert node n1", "cert client ann"]) troupe(command, folder);
    const cluster = await start(t, "--cluster shop --tls-ca ca.pem --tls-cert n1.pem --tls-key n1.key", folder);
    const options = { tlsCa: "ca.pem", tlsCert: "ann.pem", tlsKey: "ann.key" };
    await run(cluster, "troupe", cluster.address, await freeAddress(), options);
  });

  test(`${runtime}: troupe/browser`, needs(runtime), async (t) => {
    const http = await freeAddress();
    const cluster = await start(t, `--http-listen ${http}`);
    await run(cluster, "troupe/browser", `http://${http}`, `http://${await freeAddress()}`);
  });
}
