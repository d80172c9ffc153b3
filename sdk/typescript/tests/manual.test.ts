/** Runs what docs/typescript.md shows: its programs as files of an author, its pieces as parts of kinds/manual.ts. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { World } from "troupe/test";
import { DEADLINE_MS } from "./children.ts";
import { Cluster, freeAddress } from "./client_cluster.ts";
import { Desk, Guest, Hall } from "./kinds/manual.ts";
import { kinds, needs } from "./node.ts";

const root = fileURLToPath(new URL("..", import.meta.url));
const page = readFileSync(join(root, "../../docs/typescript.md"), "utf8");
const blocks = [...page.matchAll(/^```(\w+)(?: (\S+))?\n(.*?)^```$/gms)].map(([, , file, text]) => ({
  file,
  text: text!,
}));
const linesOf = (text: string) => text.split("\n").map((line) => line.trim());

describe("the pieces", needs("troupe-world"), () => {
  test("they are in kinds/manual.ts", () => {
    const source = linesOf(readFileSync(kinds("manual.ts"), "utf8"));
    const pieces = blocks.filter(({ file }) => file === undefined).flatMap(({ text }) => linesOf(text));
    assert.deepEqual(
      pieces.filter((line) => !source.includes(line)),
      [],
    );
  });

  test("a state of an older version", async () => {
    const world = new World(Hall);
    const hall = world.get(Hall, "a");
    await world.put(hall, { booked: { 7: "ann" } });
    assert.deepEqual(await hall.report(), ["ann"]);
    await assert.rejects(hall.rename({ name: "" }), { status: "INVALID_ARGUMENT", message: /^name: / });
  });

  test("messages, questions", async () => {
    const world = new World(Desk, Guest);
    assert.equal(await world.get(Desk, "a").tell(), 0);
    assert.deepEqual((await world.get(Guest, "ann").all()).sort(), ["somebody looks at you", "your seat is free"]);
  });

  test("reminders with labels", async () => {
    const world = new World(Desk);
    const desk = world.get(Desk, "a");
    for (const order of ["x", "y", "z"]) await desk.order({ order });
    await desk.forgetOrder({ order: "y" });
    await world.advance(15 * 60_000);
    assert.deepEqual((await world.state(desk)).expired.sort(), ["x", "z"]);
  });

  test("events", async () => {
    const world = new World(Desk);
    const desk = world.get(Desk, "a");
    await desk.order({ order: "x" });
    await world.get(Desk, "news").sell();
    await world.advance(1000);
    assert.deepEqual((await world.state(desk)).heard, ["desk:news: ann"]);
  });

  test("answers that come later", async () => {
    const world = new World(Desk);
    const desk = world.get(Desk, "a");
    const answer = desk.wait();
    await desk.letGo({ text: "now" });
    assert.equal(await answer, "now");
    const refusal = desk.wait();
    await desk.giveUp();
    await assert.rejects(refusal, { status: "NOT_FOUND", message: "nobody comes" });
  });
});

/** Returns the commands of a section: its indented lines. */
function commands(section: string): string {
  const text = page.split(`\n## ${section}\n`)[1]!.split("\n## ")[0]!;
  return [...text.matchAll(/^ {4}((?:troupe|curl|node) .*\n)/gm)].map(([, line]) => line!).join("");
}

/** Returns the processes that run in a folder, and have this word in their command. */
function processesIn(folder: string, word: string): number[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((pid) => {
      try {
        return (
          readlinkSync(`/proc/${pid}/cwd`) === folder &&
          readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0").includes(word)
        );
      } catch {
        return false; // ended meanwhile
      }
    });
}

describe("the programs", needs("troupe-node"), () => {
  const folder = mkdtempSync(join(tmpdir(), "troupe-"));
  let cluster: Cluster;
  let web: string;

  function run(lines: string): string {
    const { NODE_TEST_CONTEXT: _, ...env } = process.env; // with it, a test that runs others would get reports for itself
    const nodes = cluster === undefined ? {} : { TROUPE_NODE: cluster.address };
    return execFileSync("sh", ["-ec", lines], {
      cwd: folder,
      encoding: "utf8",
      env: { ...env, ...nodes },
      stdio: ["ignore", "pipe", "inherit"],
    });
  }

  before(() => {
    for (const { file, text } of blocks) {
      if (file === undefined) continue;
      mkdirSync(dirname(join(folder, file)), { recursive: true });
      writeFileSync(join(folder, file), text);
    }
    writeFileSync(join(folder, "package.json"), '{"type":"module"}');
    cpSync(join(root, "../../apps/new-kind/typescript/tsconfig.json.in"), join(folder, "tsconfig.json"));
    mkdirSync(join(folder, "node_modules"));
    for (const name of ["@types", "@typescript", "esbuild", "tsx", "typescript", "undici-types"]) {
      symlinkSync(join(root, "node_modules", name), join(folder, "node_modules", name));
    }
    symlinkSync(root, join(folder, "node_modules/troupe"));
  });
  after(async () => {
    await cluster?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  test("the compiler finds nothing", () => void run("node node_modules/typescript/bin/tsc --pretty false >&2"));

  test("the test passes", () => assert.match(run(commands("Tests")), /^[#ℹ] pass 1$/m));

  test("a node runs the kind, also after the death of its worker", async () => {
    web = await freeAddress();
    writeFileSync(join(folder, "worker"), "#!/bin/sh\nexec node node_modules/troupe/dist/worker/main.js app.ts\n", {
      mode: 0o755,
    });
    cluster = await Cluster.start(1, ["--kinds", "", "--worker", "./worker", "--http-listen", web].join(" "), folder);
    const said = run(commands("A whole kind").replace("127.0.0.1:7780", web));
    assert.match(said, /\[1,2,3,4,5,6,9,10,/);
    assert.match(said, /"ann"[^]*"bob"/);
    const workers = processesIn(folder, "app.ts");
    assert.equal(workers.length, 1);
    process.kill(workers[0]!, "SIGKILL");
    assert.equal(run(`troupe --timeout ${DEADLINE_MS}ms call venue/opera pay '{"seat": 7}'`), "null\n");
  });

  test("a program calls it", () => {
    writeFileSync(
      join(folder, "client.ts"),
      readFileSync(join(folder, "client.ts"), "utf8").replace("127.0.0.1:7700", cluster.address),
    );
    assert.equal(run("node --import troupe/register client.ts"), "97 seats are free\n");
  });
});
