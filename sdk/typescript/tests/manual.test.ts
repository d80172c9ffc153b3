/** Runs the tutorial and the guides: named blocks as a user's files, snippets as parts of kinds/manual.ts. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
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
import { createInterface } from "node:readline";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { World } from "troupe/test";
import { DEADLINE_MS } from "./children.ts";
import { Cluster, freeAddress } from "./client_cluster.ts";
import { Cart, Club, Desk, Guest, Hall, Limiter, Note, payments, Room, Wallet } from "./kinds/manual.ts";
import { kindsSource, needs } from "./node.ts";

const root = fileURLToPath(new URL("..", import.meta.url));
const guides = [
  "state",
  "schema-changes",
  "methods",
  "access",
  "messages",
  "reminders",
  "events",
  "clients",
  "testing",
  "recipes",
  "durability",
  "casts-and-timers",
  "deferred-replies",
];
const blocks = ["get-started", ...guides.map((name) => `guides/${name}`)]
  .map((page) => readFileSync(join(root, `../../docs/${page}.md`), "utf8"))
  .flatMap((page) => [...page.matchAll(/^```(\w+)(?: (\S+))?\n(.*?)^```$/gms)])
  .map(([, language, file, text]) => ({ language, file, text: text! }));
const unindent = (text: string) => text.replace(/^ +/gm, "");

describe("the pieces", needs("troupe-world"), () => {
  test("they are in kinds/manual.ts", () => {
    const files = [kindsSource("manual.ts"), join(root, "tests/policy/policy_world.test.ts")];
    const source = unindent(files.map((file) => readFileSync(file, "utf8")).join(""));
    const pieces = blocks.filter(({ language, file }) => language === "ts" && file === undefined);
    assert.ok(pieces.length > 0);
    for (const { text } of pieces) assert.ok(source.includes(unindent(text)), text);
  });

  test("presence and a schedule publish events", async () => {
    await using world = new World({ now: new Date("2025-03-24T05:59Z") }, Club);
    const club = world.get(Club, "1");
    await club.join();
    await (await world.watch(club, "ann")).close();
    await world.advance(120_000);
    const events = (await world.published()).map(({ event }) => event);
    assert.deepEqual(events, [{ joined: "ann" }, { left: "ann" }, "digest"]);
  });

  test("a state is saved and deleted", async () => {
    const world = new World(Cart);
    const cart = world.get(Cart, "ann");
    await cart.add({ item: "tea" });
    await world.crash();
    assert.deepEqual((await world.state(cart)).items, { tea: 1 });
    await cart.discard();
    assert.equal(await world.exists(cart), false);
  });

  test("a state of an older version", async () => {
    const world = new World(Hall);
    const hall = world.get(Hall, "a");
    await world.put(hall, { booked: { 7: "ann" } });
    assert.deepEqual(await hall.report(), ["ann"]);
  });

  test("validation and errors", async () => {
    const wallet = new World(Wallet).get(Wallet, "ann");
    await assert.rejects(wallet.spend({ cents: -1 }), { status: "INVALID_ARGUMENT", message: /^cents: / });
    await assert.rejects(wallet.spend({ cents: 101 }), { status: "FAILED_PRECONDITION" });
    await assert.rejects(new World(Desk).get(Desk, "a").sell(), { code: "sold_out" });
  });

  test("a policy", async () => {
    await using world = new World(Note);
    const [ann, bob] = [world.get(Note, "1", { caller: "ann" }), world.get(Note, "1", { caller: "bob" })];
    await ann.create({ text: "hello" });
    await assert.rejects(bob.create({ text: "mine" }), { status: "ALREADY_EXISTS" });
    await assert.rejects(bob.show(), { status: "PERMISSION_DENIED" });
    await ann.share({ user: "bob" });
    assert.equal(await bob.show(), "hello");
    await assert.rejects(bob.share({ user: "eve" }), { status: "PERMISSION_DENIED" });
  });

  test("a repeated method has the same key", async () => {
    const world = new World(Desk);
    const desk = world.get(Desk, "a");
    await world.repeat();
    await desk.charge({ cents: 5 });
    assert.deepEqual(payments.keys, [payments.keys[0], payments.keys[0]]);
  });

  test("send, cast and ask", async () => {
    const world = new World(Desk, Guest, Wallet);
    assert.equal(await world.get(Desk, "a").tell(), 100);
    const { notices } = await world.state(world.get(Guest, "ann"));
    assert.deepEqual(notices.sort(), ["bob is typing", "your seat is ready"]);
  });

  test("an error discards a send, but not a completed ask", async () => {
    const world = new World(Desk, Wallet);
    await assert.rejects(world.get(Desk, "a").spendAndFail(), { status: "NOT_FOUND" });
    assert.equal(await world.get(Wallet, "ann").balance(), 90);
  });

  test("a rejected send, and very many sends", async () => {
    const world = new World(Desk, Wallet);
    const desk = world.get(Desk, "a");
    await desk.bill({ cents: 101, times: 1 });
    assert.deepEqual((await world.state(desk)).failures, ["spend: FAILED_PRECONDITION"]);
    await assert.rejects(desk.bill({ cents: 1, times: 200_000 }), { status: "RESOURCE_EXHAUSTED" });
    assert.equal(await world.get(Wallet, "ann").balance(), 100);
    await desk.bill({ cents: 1, times: 65 });
    assert.equal(await world.get(Wallet, "ann").balance(), 35);
  });

  test("a timer", async () => {
    const world = new World(Desk);
    const desk = world.get(Desk, "a");
    await desk.type();
    assert.equal((await world.state(desk)).typing, true);
    await world.advance(3000);
    assert.equal((await world.state(desk)).typing, false);
  });

  test("the rate limiter", async () => {
    const world = new World(Limiter);
    const take = () => world.get(Limiter, "a").take({ perSecond: 1, burst: 2 });
    assert.deepEqual([await take(), await take(), await take()], [true, true, false]);
    await world.advance(1000);
    assert.equal(await take(), true);
  });

  test("reminders with labels", async () => {
    const world = new World(Desk);
    const desk = world.get(Desk, "a");
    for (const order of ["x", "y", "z"]) await desk.order({ order });
    await desk.forgetOrder({ order: "y" });
    await world.advance(15 * 60_000);
    assert.deepEqual((await world.state(desk)).expired.sort(), ["x", "z"]);
  });

  test("a label can be a number in JavaScript", async () => {
    class Numbered extends Desk {
      override order({ order }: { order: any }) {
        this.remind(this.clearTyping, { after: 1000, label: order });
      }
    }
    const world = new World(Numbered);
    const desk = world.get(Numbered, "a");
    await desk.order({ order: 7 });
    assert.equal((await world.reminders(desk)).length, 1);
  });

  test("events", async () => {
    const world = new World(Desk, Room);
    const desk = world.get(Desk, "a");
    await desk.order({ order: "x" });
    await world.get(Room, "lobby").say({ text: "hello" });
    await world.advance(1000);
    assert.deepEqual((await world.state(desk)).latest, "room:lobby: hello");
  });

  test("answers that come later", async () => {
    const world = new World(Desk);
    const desk = world.get(Desk, "a");
    const answer = desk.wait();
    await desk.release({ text: "now" });
    assert.equal(await answer, "now");
    const refusal = desk.wait();
    await desk.giveUp();
    await assert.rejects(refusal, { status: "NOT_FOUND", message: "nobody comes" });
  });
});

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
      if (file === undefined || file.startsWith("sdk/")) continue; // examples.test.ts runs the quoted examples
      mkdirSync(dirname(join(folder, file)), { recursive: true });
      writeFileSync(join(folder, file), text);
    }
    writeFileSync(join(folder, "package.json"), '{"type":"module"}');
    cpSync(join(root, "../../apps/new-kind/typescript/tsconfig.json.in"), join(folder, "tsconfig.json"));
    mkdirSync(join(folder, "node_modules"));
    for (const name of ["@types", "@typescript", "esbuild", "typescript", "undici-types"]) {
      symlinkSync(join(root, "node_modules", name), join(folder, "node_modules", name));
    }
    symlinkSync(root, join(folder, "node_modules/troupe"));
  });
  after(async () => {
    await cluster?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  test("the compiler finds nothing", () => void run("node node_modules/typescript/bin/tsc --pretty false >&2"));

  test("the tests pass", () => assert.match(run("node --import troupe/register --test *.test.ts"), /^[#ℹ] pass 2$/m));

  test("a node runs the kind, also after the death of its worker", async () => {
    web = await freeAddress();
    const worker = `#!/bin/sh\nexec node node_modules/troupe/dist/worker/main.js app.ts room.ts\n`;
    writeFileSync(join(folder, "worker"), worker, { mode: 0o755 });
    writeFileSync(join(folder, "room.ts"), `export { Room } from ${JSON.stringify(kindsSource("manual.ts"))};\n`);
    // `troupe dev` lets local tools read states, which this plain node needs an ACL for.
    writeFileSync(join(folder, "tools.acl"), "bind write @anybody\nbind tools @anybody\nallow tools * $bypass\n");
    cluster = await Cluster.start(
      1,
      ["--acl", "tools.acl", "--kinds", "", "--worker", "./worker", "--http-listen", web].join(" "),
      folder,
    );
    const said = run(readFileSync(join(folder, "calls"), "utf8").replace("127.0.0.1:7780", web));
    assert.match(said, /\[1,2,3,4,5,6,9,10,/);
    assert.match(said, /"ann"[^]*"bob"/);
    const workers = processesIn(folder, "app.ts");
    assert.equal(workers.length, 1);
    process.kill(workers[0]!, "SIGKILL");
    assert.equal(run(`troupe --timeout ${DEADLINE_MS}ms call venue/opera pay '{"seat": 8}'`), "null\n");
  });

  test("a program calls it", () => {
    writeFileSync(
      join(folder, "client.ts"),
      readFileSync(join(folder, "client.ts"), "utf8").replace("127.0.0.1:7700", cluster.address),
    );
    assert.equal(run("node --import troupe/register client.ts"), "17 seats are free\n");
    assert.equal(run("node --import troupe/register client.ts"), "ALREADY_EXISTS seat 9 is taken\n");
  });

  test("a program subscribes", async (t) => {
    run(`troupe call room/lobby say '{"text": "one"}'`);
    const child = spawn("node", ["--import", "troupe/register", "watch.ts"], {
      cwd: folder,
      env: { PATH: process.env["PATH"], TROUPE_NODE: cluster.address },
      stdio: ["ignore", "pipe", "inherit"],
    });
    t.after(() => child.kill());
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    assert.equal((await lines.next()).value, "view: [ 'one' ]");
    run(`troupe call room/lobby say '{"text": "two"}'`);
    assert.equal((await lines.next()).value, "event: two");
  });
});
