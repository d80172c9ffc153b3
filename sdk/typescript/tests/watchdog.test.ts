/** The worker ends its own process when a handler is stuck past its timeout, and only then. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { describe, test } from "node:test";
import { until } from "./children.ts";
import { start, withWorker } from "./watchdog/worker.ts";

/** A debugger that stays at the first breakpoint for longer than the watchdog allows, and then resumes. */
const DEBUGGER = `
  const socket = new WebSocket(process.argv[1]);
  const send = (id, method) => socket.send(JSON.stringify({ id, method }));
  socket.onopen = () => send(1, "Debugger.enable");
  socket.onmessage = ({ data }) => {
    const { id, method } = JSON.parse(data);
    if (id === 1) console.log("attached");
    if (method === "Debugger.paused") setTimeout(() => (console.log("resuming"), send(2, "Debugger.resume")), 4000);
    if (method === "Debugger.resumed") process.exit();
  };`;

describe("the watchdog", { concurrency: true }, () => {
  for (const method of ["read_fifo", "run_child", "wait"]) {
    test(`ends a worker that is blocked in ${method}`, () =>
      withWorker([process.execPath], async (node) => {
        start(node, method);
        assert.equal(await node.exit(), "SIGKILL");
        const said = () => node.printed + node.logs.join();
        await until(() => /blocked in native code for more than 0.1 s|Blocker.wait does not return/.test(said()), said);
      }));
  }

  for (const method of ["sleep", "sleep_later"]) {
    test(`lets ${method} block within its timeout, next to a method with a short one`, () =>
      withWorker([process.execPath], async (node) => {
        const [slow, quick] = [node.request(method), node.request("quick")];
        node.send({ do: [node.invocation(1, "blocker/a", slow), node.invocation(2, "blocker/b", quick)] });
        const replies = new Map<number, unknown>();
        while (replies.size < 2) for (const [n, results] of await node.receive("done")) replies.set(n, results[0][1]);
        assert.equal(replies.get(1), "awake");
      }));
  }

  test("lets many retried calls time out in a row", () =>
    withWorker([process.execPath], async (node) => {
      // Not `loop`: V8 can take 0.3 s of CPU time to terminate a loop, which a busy machine stretches past the watchdog's limit.
      const retried = (n: number) => [n, "blocker", String(n), null, 0, true, [node.request("wait")]];
      const invocations = Array.from({ length: 40 }, (_, i) => retried(i + 1));
      node.send({ do: invocations });
      for (let n = 0; n < invocations.length;) n += (await node.receive("done")).length;
      assert.equal((await node.call("blocker/a", "quick"))[0], "read");
    }));

  test("neither ends nor resumes a worker at a breakpoint", () =>
    withWorker([process.execPath, "--inspect=127.0.0.1:0"], async (node) => {
      const address = () => /ws:\S+/.exec(node.printed)?.[0];
      await until(address, "the inspector's address");
      const client = spawn(process.execPath, ["-e", DEBUGGER, address()!]);
      let said = "";
      client.stdout.on("data", (data) => (said += String(data)));
      try {
        await until(() => said.includes("attached"), "the debugger");
        assert.equal((await node.call("blocker/a", "breakpoint"))[1], "resumed");
        await until(() => said.includes("resuming"), "the debugger to be the one that resumes");
      } finally {
        client.kill("SIGKILL");
      }
    }));
});
