// The bundles that are committed are what their sources and lock files make, and the sources pass the type checker.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { cleanup, run, test } from "./harness.mjs";

const root = fileURLToPath(new URL("../..", import.meta.url));
const bundles = { dashboard: ["node/dashboard", "node/dashboard/dist"], gigbook: ["apps/gigbook/web", "apps/gigbook/web/dist"] };

async function command(folder, ...words) {
  const [program, ...rest] = words;
  try {
    await promisify(execFile)(program, rest, { cwd: folder });
  } catch (error) {
    throw new Error(`${words.join(" ")} in ${folder}:\n${error.stdout}${error.stderr}`, { cause: error });
  }
}

// The sources stand apart while they are built, so that what npm has put beside them does not matter.
async function copyOf(source) {
  const place = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-bundle-"));
  cleanup(() => fs.rmSync(place, { recursive: true }));
  const skip = /node_modules|[/]dist$/;
  const client = ["sdk/typescript/src", "sdk/typescript/package.json"];
  for (const part of new Set([source, "node/dashboard/style", "apps/gigbook/data", ...client]))
    fs.cpSync(path.join(root, part), path.join(place, part), {
      recursive: true,
      filter: (file) => !skip.test(file),
    });
  return { folder: path.join(place, source), out: path.join(place, "built") };
}

for (const [name, [source, dist]] of Object.entries(bundles)) {
  if (!fs.existsSync(path.join(root, source, "package.json"))) continue;
  test(
    `${name}_is_what_its_sources_make`,
    async () => {
      const { folder, out } = await copyOf(source);
      await command(folder, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund");
      await command(folder, "npm", "run", "check");
      await command(folder, "node", "build.mjs", out);
      assert.deepEqual(fs.readdirSync(path.join(root, dist)).sort(), fs.readdirSync(out).sort());
      for (const file of fs.readdirSync(out)) {
        const same = fs.readFileSync(path.join(out, file)).equals(fs.readFileSync(path.join(root, dist, file)));
        assert.ok(same, `${dist}/${file} is out of date: cd ${source} && npm ci && npm run build`);
      }
    },
    { timeoutMs: 240000 },
  );
}
await run();
