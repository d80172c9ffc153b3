/** Errors and callbacks that no call's result shows, in a real worker process. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { until } from "../children.ts";
import { Node } from "../node.ts";

const APP = `
import { AsyncResource } from "node:async_hooks";
import { currentCall, Entity, middleware, policy, task } from "troupe";
let callback;
const open = () => void (callback = AsyncResource.bind(() => (console.log("late"), currentCall()?.method ?? "none")));
export const job = task(async () => (callback ? callback() : open()));
export class Box extends Entity {
  static calls = { open: "durable", use: "durable", crash: "durable" };
  async open() { open(); }
  async use() { await null; return callback(); }
  async crash(how) {
    await new Promise((resolve) => setTimeout(() => {
      setImmediate(resolve);
      if (how === "throw") throw new Error(how);
      Promise.reject(new Error(how));
    }));
  }
  onWatch(user) { if (user === "ann") throw new RangeError("bug"); }
}
export class Guarded extends Box {
  static access = policy(this, { roles() { throw new RangeError("bug"); }, calls: { use: "member" } });
}
`;

async function start(t: TestContext, setup = "", role = "kinds", ...options: string[]): Promise<Node> {
  const node = new Node();
  await node.listen();
  node.makeProject();
  writeFileSync(join(node.folder, "app.mjs"), APP + setup);
  node.launch([...options, join(node.folder, "app.mjs")], { TROUPE_WORKER_ROLE: role });
  t.after(() => node.close());
  await node.accept();
  return node;
}

test("after a fatal error, no result is sent while the spans are exported", async (t) => {
  const provider = `globalThis[Symbol.for("opentelemetry.js.api.1")] = { trace: {
    forceFlush: () => new Promise((resolve) => setTimeout(resolve, 500)).then(() => process.stderr.write("exported")),
  } };
  (await import("node:diagnostics_channel")).subscribe("net.client.socket", () => process.stderr.write("connecting"));`;
  const node = await start(t, provider, "kinds", "--reconnect");
  await assert.rejects(node.call("box/1", "crash", "throw"), /closed the connection/);
  assert.equal(await node.exit(), 1);
  assert.deepEqual(node.printed.match(/connecting|exported/g), ["connecting", "exported"]);
});

test("a worker waits for failed before it exits", async (t) => {
  const setup = `Box.prototype.use = () => { throw new Error("bug"); };
  const report = () => process.stderr.write("reported");
  export const slow = middleware({ failed: () => new Promise((resolve) => setTimeout(resolve, 500)).then(report) });`;
  for (const code of [0, 1]) {
    const node = await start(t, setup);
    await node.call("box/1", "use");
    if (code === 0) node.process.kill("SIGTERM");
    else await assert.rejects(node.call("box/1", "crash", "throw"));
    assert.equal(await node.exit(), code);
    assert.match(node.printed, /reported/);
  }
});

test("a failure handler that hangs delays neither the spans nor the exit", async (t) => {
  const setup = `Box.prototype.use = () => { throw new Error("bug"); };
  globalThis[Symbol.for("opentelemetry.js.api.1")] = { trace: { forceFlush: () => process.stderr.write("exported") } };
  export const stuck = middleware({ failed: () => new Promise(() => {}) });`;
  const node = await start(t, setup);
  await node.call("box/1", "use");
  await assert.rejects(node.call("box/1", "crash", "throw"));
  assert.equal(await node.exit(), 1);
  assert.match(node.printed, /exported/);
});

test("errors are logged although the application listens for them", async (t) => {
  const node = await start(t, `process.on("uncaughtException", () => {}).on("unhandledRejection", () => {});`);
  for (const how of ["throw", "reject"]) {
    assert.equal((await node.call("box/1", "crash", how))[0], "durable");
    await until(() => node.printed.includes(`Error: ${how}`), "the error in the log");
  }
});

test("a callback that outlives its call has no context", async (t) => {
  const node = await start(t);
  assert.equal((await node.run("box/1", node.request("open"), node.request("use")))[1][1], "none");
  await node.call("box/1", "open");
  assert.equal((await node.call("box/2", "use"))[1], "none");
  assert.deepEqual(node.logs, Array(2).fill([0, "info", "late"]));
});

test("a callback that outlives its attempt has no context", async (t) => {
  const node = await start(t, "", "tasks");
  for (const [i, result] of [null, "none"].entries()) {
    node.send({ run: [[i + 1, { name: "job", input: null, label: "", key: "k", attempt: 1, kind: "box", id: "1" }]] });
    assert.deepEqual(await node.receive("finish"), [[i + 1, "OK", result]]);
  }
  await until(() => /^late$/m.test(node.printed), "the line");
});

test("the log has console.dir and the parts of an AggregateError", async (t) => {
  const setup = `Box.prototype.use = async () => { console.dir({ a: 1 }); await Promise.any([Promise.reject(new Error("part"))]); };`;
  const node = await start(t, setup);
  await node.call("box/1", "use");
  assert.equal(node.logs[0]![2], "{ a: 1 }");
  assert.match(node.logs[1]![2], /including Error: part/);
});

test("the application's patches of console apply in methods too", async (t) => {
  const setup = `const { log } = console;
  console.log = (...values) => log("patched", ...values);
  console.debug = () => {};
  console.log("import");
  Box.prototype.use = () => { console.log("method"); console.debug("muted"); log("saved"); };`;
  const node = await start(t, setup);
  await node.call("box/1", "use");
  assert.deepEqual(
    node.logs.map(([, , text]) => text),
    ["patched method", "saved"],
  );
  await until(() => node.printed === "patched import\n", "the output of the import");
});

test("an unfit request does not reach around", async (t) => {
  const setup = `Box.prototype.use = function ({ n }) { return n; };
  export const logging = middleware({ around: (call, next) => (console.log(call.request), next()) });`;
  const node = await start(t, setup);
  assert.equal((await node.call("box/1", "use", 7))[0], "unfit");
  await node.call("box/1", "use", { n: 1 });
  assert.deepEqual(
    node.logs.map(([, , text]) => text),
    ["{ n: 1 }"],
  );
});

test("exceptions in roles and presence hooks have a note", async (t) => {
  const node = await start(t);
  const caller = { name: "ann", proof: "jwt" };
  for (const [expected, call] of [
    ["durable", node.request("", { users: ["ann", "bob"], partial: false }, "watchers")],
    ["denied", ["call", "use", null, 0, 1, { access: true }, caller]],
    ["read", node.request("", [caller], "roles")],
  ] as const) {
    node.send({ do: [[1, "guarded", "1", null, 0, false, [call]]] });
    const [[, [[verdict]], [[index, { error }]]]] = await node.receive("done");
    assert.deepEqual([verdict, index, error.class], [expected, 0, "RangeError"]);
    assert.match(error.message, /^RangeError: bug \(.*app\.mjs:\d+\)$/);
  }
});
