/** The package as authors get it, in a folder of their own. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { needs } from "./node.ts";

const root = fileURLToPath(new URL("..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "troupe-"));
const app = join(folder, "app");
before(() => {
  mkdirSync(app);
  writeFileSync(join(app, "package.json"), '{"type":"module"}');
  writeFileSync(join(app, "app.ts"), readFileSync(join(root, "tests/kinds/tally.ts")));
});
after(() => rmSync(folder, { recursive: true }));

/** Writes the files of the README into the author's folder. */
function copyFromReadme(): void {
  const text = readFileSync(join(root, "README.md"), "utf8");
  for (const [, name, code] of text.matchAll(/^```ts (\S+)\n([^]*?)^```$/gm)) writeFileSync(join(app, name!), code!);
}

/** Runs the worker's program without a node. Returns what it says of the file. */
function look(program: string): string {
  const { status, stderr } = spawnSync(process.execPath, [program, "app.ts"], {
    cwd: app,
    encoding: "utf8",
    env: { PATH: process.env["PATH"] },
  });
  return `${status} ${stderr}`;
}

test("without an installation", () => {
  assert.match(look(join(root, "dist/worker/main.js")), /^2 troupe: app\.ts: counter\. To run these kinds/);
});

test("installed from its archive", () => {
  // A copy without scripts is packed: `prepare` would rewrite the files in dist while other tests read them.
  const copy = join(folder, "package");
  const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const { name, version } = manifest as { name: string; version: string };
  for (const each of ["dist", "src", "README.md"]) cpSync(join(root, each), join(copy, each), { recursive: true });
  writeFileSync(join(copy, "package.json"), JSON.stringify({ ...manifest, scripts: undefined }));
  execFileSync("npm", ["pack", "--pack-destination", folder], { cwd: copy, stdio: "pipe" });
  const installed = join(app, "node_modules", name);
  mkdirSync(installed, { recursive: true });
  execFileSync("tar", ["xzf", join(folder, `${name}-${version}.tgz`), "--strip-components=1", "-C", installed]);
  for (const dependency of Object.keys(manifest.dependencies as object))
    symlinkSync(join(root, "node_modules", dependency), join(app, "node_modules", dependency));
  for (const file of ["dist/index.d.ts", "dist/test/index.js", "dist/worker/main.js", "src/index.ts"])
    assert.ok(existsSync(join(installed, file)), file);
  for (const program of [join(installed, "dist/worker/main.js"), join(root, "dist/worker/main.js")]) {
    assert.match(look(program), /^2 troupe: app\.ts: counter\. To run these kinds/);
  }
});

test("the files of the README", needs("troupe-world"), () => {
  copyFromReadme();
  const types = join(root, "node_modules/@types");
  const options =
    "--strict --noEmit --skipLibCheck --module nodenext --allowImportingTsExtensions --erasableSyntaxOnly";
  const words = [...options.split(" "), "--types", "node", "--typeRoots", types, "app.ts", "app.test.ts", "client.ts"];
  const checked = spawnSync(join(root, "node_modules/.bin/tsc"), words, { cwd: app, encoding: "utf8" });
  assert.equal(checked.status, 0, checked.stdout);
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const tested = spawnSync(process.execPath, ["--test", "app.test.ts"], { cwd: app, encoding: "utf8", env });
  assert.equal(tested.status, 0, tested.stdout);
  assert.match(tested.stdout, /pass 1\b/);
});
