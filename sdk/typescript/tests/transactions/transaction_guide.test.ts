/** Runs the labelled examples of docs/guides/transactions.md. Blocks with the same label form one file. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { DEADLINE_MS } from "../children.ts";
import { Cluster, newFolder } from "../client_cluster.ts";
import { needs } from "../node.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

test("the guide's programs do what the guide says", needs("troupe-node"), async (t) => {
  const cwd = newFolder();
  const read = (file: string) => readFileSync(join(cwd, file), "utf8");
  const run = (file: string) =>
    execFileSync("node", ["--import", "troupe/register", file], { cwd, encoding: "utf8", timeout: DEADLINE_MS });

  const page = readFileSync(join(ROOT, "../../docs/guides/transactions.md"), "utf8");
  for (const [, file, text] of page.matchAll(/^```\w+ (\S+)\n(.*?)^```$/gms)) appendFileSync(join(cwd, file!), text!);
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(ROOT, join(cwd, "node_modules/troupe"));
  writeFileSync(join(cwd, "package.json"), '{"type":"module"}');
  const worker = "#!/bin/sh\nexec node node_modules/troupe/dist/worker/main.js app.ts profile.ts\n";
  writeFileSync(join(cwd, "worker"), worker, { mode: 0o755 });
  const cluster = await Cluster.start(1, "--worker ./worker", cwd);
  t.after(() => cluster.stop());

  writeFileSync(join(cwd, "client.ts"), read("client.ts").replace("127.0.0.1:7700", cluster.address));
  assert.equal(run("client.ts"), `${read("refusal")}1 100\n`);
  run("failures.ts");
});
