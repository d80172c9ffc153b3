/** The connection for tasks, against a scripted node. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";
import { task } from "../../src/index.ts";
import { nameTasks } from "../../src/tasks/naming.ts";
import { until } from "../children.ts";
import { Node } from "../node.ts";

const JOBS = fileURLToPath(new URL("jobs.ts", import.meta.url));
const OPTIONS = { bundle: true, minify: true, platform: "node", format: "esm", write: false } as const;
const BUNDLE = buildSync({ ...OPTIONS, entryPoints: [JOBS] }).outputFiles[0]!.text;

async function start(t: TestContext, code: string, role?: string): Promise<Node> {
  const node = new Node();
  await node.listen();
  writeFileSync(join(node.folder, "app.mjs"), code);
  node.launch([join(node.folder, "app.mjs")], { TROUPE_WORKER_ROLE: role });
  t.after(() => node.close());
  await node.accept();
  return node;
}

function run(node: Node, n: number, name: string, input: unknown = null): void {
  const about = { name, input, label: "l", key: "k", attempt: 2, kind: "desk", id: "7", resumed: input };
  node.send({ run: [[n, about, { name: "ann", proof: "jwt" }]] });
}

test("a minified bundle with only tasks", async (t) => {
  const node = await start(t, BUNDLE);
  const echo = { name: "echo", timeout_ms: 5000, attempts: 2, concurrency: 3 };
  assert.deepEqual(node.hello.tasks, [echo, { name: "fail" }, { name: "wait.v2" }]);
  assert.equal(node.hello.kinds, undefined);
  run(node, 1, "wait.v2");
  assert.deepEqual(await node.receive("emit"), [[1, "waiting"]]);

  await t.test("emits, saves, logs, asks and finishes", async () => {
    const value = { $set: [{ $bigint: "7" }] };
    run(node, 2, "echo", value);
    assert.deepEqual(await node.receive("emit"), [[2, value]]);
    assert.deepEqual(await node.receive("checkpoint"), [[2, value]]);
    node.send({ saved: [2] });
    assert.deepEqual(await node.receive("call"), [[1, 2, "1", "desk", "1", "note", value, 5000]]);
    node.send({ answer: [[1, "OK", value]] });
    assert.deepEqual(await node.receive("finish"), [[2, "OK", [value, "k", 2, "l", "desk/7", "ann"]]]);
    assert.deepEqual(node.logs, [[2, "warn", "saved 1", { entity: "desk/7", method: "echo" }]]);
  });

  await t.test("an error fails its own attempt", async () => {
    const statuses: Record<string, string> = {
      refuse: "FAILED_PRECONDITION",
      NaN: "INVALID_ARGUMENT",
      large: "RESOURCE_EXHAUSTED",
    };
    for (const [i, how] of ["throw", "refuse", "NaN", "large"].entries()) {
      run(node, 10 + i, "fail", how);
      const [[n, status, text]] = await node.receive("finish");
      assert.deepEqual([n, status], [10 + i, statuses[how] ?? "INTERNAL"]);
      assert.match(text, new RegExp(how));
    }
  });

  await t.test("an uncaught error fails no attempt, because it may be from any of them", async () => {
    for (const [i, how] of ["reject", "timer"].entries()) {
      run(node, 20 + i, "fail", how);
      assert.deepEqual(await node.receive("uncaught"), []);
      await until(() => node.printed.includes(`Error: ${how}`), "the error in the log");
    }
    node.send({ cancel: [20, 21] });
  });

  await t.test("after SIGTERM, accepts attempts until the node confirms, and waits for them", async () => {
    node.process.kill("SIGTERM");
    await node.receive("leave");
    node.process.kill("SIGTERM");
    run(node, 3, "wait.v2");
    node.send({ leave: [] }, { cancel: [1] });
    await until(() => node.printed.includes("task wait.v2 of desk/7: aborted"), "the abort");
    assert.deepEqual(await node.receive("emit"), [[3, "waiting"]]);
    assert.deepEqual(await node.receive("finish"), [[1, "CANCELLED", "the attempt was aborted"]]);
    assert.doesNotMatch(node.texts["finish"]!, /timer|reject/);
    node.send({ cancel: [3] });
    assert.equal(await node.exit(), 0);
    assert.doesNotMatch(node.texts["emit"]!, /late/);
  });
});

test("an uncaught error fails the only attempt of a process, which exits on request", async (t) => {
  const node = await start(t, BUNDLE);
  run(node, 1, "fail", "timer");
  const [[n, status, text]] = await node.receive("uncaught");
  assert.deepEqual([n, status], [1, "INTERNAL"]);
  assert.match(text, /timer/);
  node.send({ cancel: [1] }, { exit: [1] });
  assert.equal(await node.exit(), 1);
});

test("an uncaught error fails no attempt in a process that has finished another one", async (t) => {
  const node = await start(t, BUNDLE);
  run(node, 1, "fail", "refuse");
  await node.receive("finish");
  run(node, 2, "fail", "timer");
  assert.deepEqual(await node.receive("uncaught"), []);
});

test("`emit` stops a loop at the limit", async (t) => {
  const node = await start(t, BUNDLE);
  run(node, 1, "fail", "flood");
  assert.deepEqual((await node.receive("finish"))[0].slice(0, 2), [1, "INVALID_ARGUMENT"]);
});

test("a spare loads only the deployed files, and in time", async (t) => {
  const forever = "for (;;) await new Promise((resolve) => setTimeout(resolve, 1000));";
  for (const [added, options, text] of [
    ["// changed", [], "app.mjs differs from the deployed code"],
    [forever, ["--task-load-timeout", "5"], "spare task process exceeded"],
  ] as const) {
    const node = new Node();
    await node.listen();
    const file = join(node.folder, "app.mjs");
    writeFileSync(file, BUNDLE);
    node.launch([file, ...options]);
    t.after(() => node.close());
    await node.accept();
    writeFileSync(file, BUNDLE + added);
    node.send({ spare: [60_000] });
    await until(() => node.printed.includes(text), text);
  }
});

test("only a worker with kinds and tasks and without a role loads its files twice", async (t) => {
  const kinds = `
    import { writeFileSync } from "node:fs";
    import { Entity, task } from "troupe";
    export class Desk extends Entity {}
    writeFileSync(new URL("loaded", import.meta.url), "", { flag: "wx" });`;
  const both = `${kinds} export const job = task(() => {});`;
  assert.equal((await start(t, kinds)).hello.has_tasks, undefined);
  assert.equal((await start(t, both, " Kinds")).hello.has_tasks, true);
  const shared = await start(t, both);
  await shared.accept();
  assert.deepEqual([shared.hello.tasks, shared.hello.spares], [[{ name: "job" }], undefined]);
  await until(() => shared.printed.includes("when the variable TROUPE_WORKER_ROLE"), "the warning");
  shared.process.kill("SIGKILL");

  const node = new Node();
  await node.listen();
  writeFileSync(join(node.folder, "app.mjs"), both);
  node.launch([join(node.folder, "app.mjs")], { TROUPE_WORKER_ROLE: "kind" });
  t.after(() => node.close());
  assert.equal(await node.exit(), 1);
  assert.match(node.printed, /expected kinds, tasks/);
});

test("a task process that fails after connecting finishes the attempt that is on its way", async (t) => {
  const code = `
    import { existsSync } from "node:fs";
    import { Entity, task } from "troupe";
    export class Desk extends Entity {}
    export const job = task(() => process.pid);
    setInterval(() => {
      if (process.env.TROUPE_WORKER_ROLE && existsSync(new URL("fail", import.meta.url))) throw new Error("late");
    }, 50);`;
  const node = await start(t, code);
  await node.accept();
  writeFileSync(join(node.folder, "fail"), "");
  await node.receive("leave");
  run(node, 1, "job");
  assert.equal((await node.receive("finish"))[0][1], "OK");
  node.send({ leave: [] });
  await node.accept();
  run(node, 2, "job");
  assert.deepEqual(await node.receive("finish"), [[2, "OK", node.process.pid]]);
  node.process.kill("SIGKILL");
});

test("rejects invalid options and ambiguous names", () => {
  const empty = () => {};
  assert.throws(() => task({ attempts: 0 }, empty), /`attempts` is 0: expected an integer from 1/);
  assert.throws(() => task({ retries: 1 } as object, empty), /unknown task option `retries`/);
  assert.throws(() => task(function* () {}), /use t.emit/);
  const a = task(empty);
  const name = (module: object) => () => nameTasks(Object.entries(module));
  assert.throws(name({ default: a }), /needs a name/);
  assert.throws(name({ a, b: a }), /both a and b/);
  assert.throws(name({ a$: a }), /ASCII/);
  assert.throws(name({ a, b: task({ name: "a" }, empty) }), /two tasks have the name a/);
});
