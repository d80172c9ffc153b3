/** The watchdog also ends a worker that is a container's first process. Needs user and PID namespaces. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { describe, test } from "node:test";
import { until } from "../children.ts";
import { start, withWorker } from "./worker.ts";

const AS_PID_1 = ["unshare", "--user", "--map-root-user", "--pid", "--fork", "--kill-child"];
const namespaces = {
  skip: spawnSync(AS_PID_1[0]!, [...AS_PID_1.slice(1), "true"]).status !== 0 && "no PID namespaces",
};

describe("the watchdog", { concurrency: true }, () => {
  for (const method of ["read_fifo", "loop"]) {
    test(`ends a worker that is PID 1 and stuck in ${method}`, namespaces, () =>
      withWorker([...AS_PID_1, process.execPath], async (node) => {
        start(node, method);
        assert.notEqual(await node.exit(), 0);
        await until(() => node.printed.includes("a handler does not return"), "the reason");
      }),
    );
  }
});
