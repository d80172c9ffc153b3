// The page of docs/get-started.md, and its plain version of docs/guides/clients.md, in two browsers at two nodes.
import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { open } from "./browser.mjs";
import { call, startCluster } from "./cluster.mjs";
import { cleanup, run, test } from "./harness.mjs";

const root = fileURLToPath(new URL("../..", import.meta.url));
const sdk = path.resolve(process.env.TROUPE_BUILD ?? "build/release", "share/troupe/typescript");

// Returns a project with the guide's files.
function makeProject() {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "troupe-get-started-"));
  cleanup(() => fs.rmSync(folder, { recursive: true }));
  for (const name of ["node_modules", "page"]) fs.mkdirSync(path.join(folder, name));
  fs.symlinkSync(sdk, path.join(folder, "node_modules/troupe"));
  fs.writeFileSync(path.join(folder, "package.json"), '{"type":"module"}');
  const guide = fs.readFileSync(path.join(root, "docs/get-started.md"), "utf8");
  for (const [, file, text] of guide.matchAll(/^```\w+ (app\.ts|app\.py|page\/\S+)\n(.*?)^```$/gms)) {
    fs.writeFileSync(path.join(folder, file), text);
  }
  return folder;
}

async function bundle(pages) {
  await build({ entryPoints: [path.join(pages, "page.ts")], outdir: pages, bundle: true, format: "esm", logLevel: "warning" });
  const html = path.join(pages, "index.html");
  fs.writeFileSync(html, fs.readFileSync(html, "utf8").replace("page.ts", "page.js"));
}

async function bookInTwoBrowsers(web, worker) {
  const nodes = await startCluster({ plugins: [], web, settings: ["--worker", worker] });

  await call(nodes[0], "venue/opera", "book", { seat: 1, guest: "eve" });
  const [ann, ben] = await Promise.all(nodes.map((node) => open(`${node.url}/app/`)));
  const seven = ben.getByRole("button", { name: "Seat 7", exact: true });
  await seven.waitFor();
  await ann.getByRole("button", { name: "Seat 7", exact: true }).click();
  await seven.waitFor({ state: "detached" });
  assert.equal(await ben.getByRole("button").count(), 18);
  assert.deepEqual([...ann.complaints, ...ben.complaints], []);
}

test("what_the_manual_shows_is_live", async () => {
  const folder = makeProject();
  const web = path.join(folder, "page");
  await bundle(web);
  await bookInTwoBrowsers(web, `node ${sdk}/dist/worker/main.js ${folder}/app.ts`);
});

test("the_plain_page_of_a_python_project_is_live", async () => {
  const folder = makeProject();
  const web = path.join(folder, "page");
  const guide = fs.readFileSync(path.join(root, "docs/guides/clients.md"), "utf8");
  fs.writeFileSync(path.join(web, "index.html"), /^```html plain\.html\n(.*?)^```$/ms.exec(guide)[1]);
  await bookInTwoBrowsers(web, `env PYTHONPATH=${root}sdk/python/src python3 -B -m troupe ${folder}/app.py`);
});

await run();
