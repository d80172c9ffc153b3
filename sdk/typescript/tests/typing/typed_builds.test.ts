/** Where workers find the types of compiled code, their cache, and the check of plain JavaScript. */
import assert from "node:assert/strict";
import { readdirSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { type BuildOptions, buildSync } from "esbuild";
import { Node } from "../node.ts";
import { MAIN, Project } from "../projects.ts";

const WALLET = `import { Entity } from "troupe";
import type { Deposit } from "./deposit.ts";
export class Wallet extends Entity {
  static override kind = "wallet";
  static override calls = { deposit: "durable" } as const;
  cents = 100;
  deposit({ cents }: Deposit) { this.cents += cents; }
}`;
const FILES = {
  "src/app.ts": 'export { Wallet } from "./wallet.ts";',
  "src/wallet.ts": WALLET,
  "src/deposit.ts": "export interface Deposit { cents: number }",
};
const BY_TYPE = /^unfit,cents: expected a number/;
const BY_DEFAULT = /^refused,INVALID_ARGUMENT,\w+\.cents would change from a number to a string/;

/** Returns what a worker answers to a deposit of "5". */
async function deposit(file: string): Promise<string> {
  const node = await Node.start(file);
  try {
    return String(await node.call("wallet/a", "deposit", { cents: "5" }));
  } finally {
    await node.close();
  }
}

function build(project: Project, outfile: string, options: BuildOptions): string {
  const common = { bundle: true, platform: "node", format: "esm", logLevel: "error" } as const;
  buildSync({
    ...common,
    external: ["troupe"],
    absWorkingDir: project.folder,
    entryPoints: ["src/app.ts"],
    outfile,
    ...options,
  });
  return project.path(outfile);
}

test("a bundle is checked by its sources", async () => {
  const project = new Project(FILES);
  assert.match(await deposit(build(project, "mapped.js", { minify: true, sourcemap: true })), BY_TYPE);
  assert.match(await deposit(build(project, "commented.js", {})), BY_TYPE);
  assert.match(await deposit(build(project, "dist/app.js", { minify: true })), BY_TYPE);
  assert.match(await deposit(build(project, "unknown.js", { minify: true })), BY_DEFAULT);

  // Sources that are ahead of the build do not describe it.
  writeFileSync(project.path("src/deposit.ts"), "export interface Deposit { cents: string }");
  assert.match(await deposit(project.path("dist/app.js")), BY_TYPE);
  assert.match(await deposit(project.path("mapped.js")), BY_TYPE);
  assert.match(await deposit(build(project, "mapped.js", { minify: true, sourcemap: true })), /^durable/);
});

test("without its sources, a bundle is checked by those in its source map", async () => {
  const inline = WALLET.replace("}: Deposit", "}: { cents: number }");
  for (const [wallet, outcome] of [
    [inline, BY_TYPE],
    [WALLET, BY_DEFAULT],
  ] as const) {
    const project = new Project({ ...FILES, "src/wallet.ts": wallet });
    const bundle = build(project, "out.js", { sourcemap: "inline" });
    rmSync(project.path("src"), { recursive: true });
    assert.match(await deposit(bundle), outcome);
  }
});

test("a new source map replaces the types of an unchanged bundle", async () => {
  const project = new Project(FILES);
  for (const [type, outcome] of [
    ["number", BY_TYPE],
    ["string", /^durable/],
  ] as const) {
    writeFileSync(project.path("src/wallet.ts"), WALLET.replace("}: Deposit", `}: { cents: ${type} }`));
    const bundle = build(project, "out.js", { sourcemap: true });
    utimesSync(bundle, 0, 0); // as if the bundler had not written it again
    rmSync(project.path("src/wallet.ts"));
    assert.match(await deposit(bundle), outcome);
  }
});

test("a base type that is missing is not taken for an empty one", async () => {
  const base = (name: string) =>
    new Project({ ...FILES, "src/deposit.ts": `export interface Deposit extends ${name} { note?: string }` });
  assert.match(await base("Missing").run([MAIN, "src/app.ts"]), /^1 .* cannot find the type Missing/);
  assert.match(await deposit(base("Record<'cents', number>").path("src/app.ts")), BY_TYPE);
});

test("the cache lasts until a file changes, and a worker needs none", async () => {
  const project = new Project(FILES);
  const cache = project.path("node_modules/.cache/troupe");
  const stamps = () => readdirSync(cache).map((name) => statSync(`${cache}/${name}`).ino);
  assert.equal(await project.run([MAIN, "--derive", "src/app.ts"]), "0");
  const derived = stamps();
  const app = project.path("src/app.ts");
  assert.match(await deposit(app), BY_TYPE);
  assert.deepEqual(stamps(), derived);

  writeFileSync(project.path("src/deposit.ts"), "export interface Deposit { cents: string }");
  assert.match(await deposit(app), /^durable/);

  // Unlike permissions, a file in the place of each cache folder also stops root.
  rmSync(project.path("node_modules/.cache"), { recursive: true });
  writeFileSync(project.path("node_modules/.cache"), "");
  writeFileSync(project.path("src/deposit.ts"), "export interface Deposit { cents: Missing }");
  const said = await project.run([MAIN, "src/app.ts"], project.folder, { TMPDIR: app });
  assert.match(said, /^1 troupe: src\/wallet\.ts:7: Wallet\.deposit .* cannot find the type Missing in `cents`/);
});

test("in plain JavaScript, a field keeps the type of its default", async () => {
  const source = `import { Entity } from "troupe";
    export class Box extends Entity {
      static calls = { set: "durable" };
      n = 0; list = []; totals = { cents: 0 }; free = null;
      set(fields) { Object.assign(this, fields); }
    }`;
  const node = await Node.start(new Project({ "app.js": source }).path("app.js"));
  const cases: [stored: object, request: object, verdict: string][] = [
    [{}, { n: 1, list: [1], totals: { cents: 1, more: "" }, free: "x" }, "durable"],
    [{}, { n: null }, "durable"],
    [{}, { n: "1" }, "refused"],
    [{ n: null }, { n: true }, "refused"],
    [{}, { list: {} }, "refused"],
    [{}, { totals: { cents: "1" } }, "refused"],
    [{ n: "1005" }, { free: 1 }, "durable"],
  ];
  try {
    for (const [stored, request, verdict] of cases) {
      node.states["box/a"] = stored;
      assert.equal((await node.call("box/a", "set", request))[0], verdict, JSON.stringify(request));
    }
  } finally {
    await node.close();
  }
});
