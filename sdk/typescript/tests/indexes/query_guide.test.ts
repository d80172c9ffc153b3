/** Type-checks the examples of docs/guides/queries.md, and runs those that need no node. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { newFolder } from "../client_cluster.ts";
import { needs } from "../node.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const PAGE = readFileSync(join(ROOT, "../../docs/guides/queries.md"), "utf8");
const block = (label: string) => new RegExp(`^\`{3}tsx? ${label}\n(.*?)^\`{3}$`, "ms").exec(PAGE)![1]!;

const PROGRAM = `
  ${["kind", "policy", "test"].map(block).join("")}
  void async function (troupe: import("troupe").Client) { ${block("query")} ${block("watch")} };
  const troupe = world;
  ${block("query")}
  assert.deepEqual(titles, ["Jazz"]);
  const guarded = new World(Org, Booking);
  await guarded.query(Booking, "mine", { eq: "ann", caller: "ann" });
  await Promise.all([world.close(), guarded.close()]);`;
const COMPONENT = `
  declare const troupe: import("troupe/browser").Client<{ gig: typeof import("./guide.mjs").Gig }>;
  ${block("react")}`;

test("the guide's examples compile and pass", needs("troupe-world"), async (t) => {
  const cwd = newFolder();
  t.after(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(ROOT, join(cwd, "node_modules/troupe"));
  symlinkSync(join(ROOT, "node_modules/@types"), join(cwd, "node_modules/@types"));
  writeFileSync(join(cwd, "guide.mts"), PROGRAM);
  writeFileSync(join(cwd, "gigs.tsx"), COMPONENT);
  const options = "--strict --skipLibCheck --module nodenext --target es2022 --types node --jsx react-jsx gigs.tsx";
  assert.equal(spawnSync(join(ROOT, "node_modules/.bin/tsc"), options.split(" "), { cwd }).stdout.toString(), "");
  await import(pathToFileURL(join(cwd, "guide.mjs")).href);
});
