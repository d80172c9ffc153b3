/** The fixtures of these tests: a dead child fails a test at once, ports stay reserved, and results are counted. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { need, release, soon } from "./children.ts";
import { Node } from "./node.ts";
import { freePort } from "./ports.mjs";

const REPORTER = fileURLToPath(new URL("reporter.mjs", import.meta.url));
const TEST_REPORT = fileURLToPath(new URL("../../../tools/dev/test-report", import.meta.url));

/** Runs the code as a test file, and returns the lines that tools/dev/test-report prints for it. */
function report(code: string): string[] {
  const folder = mkdtempSync(join(tmpdir(), "troupe-"));
  // With NODE_TEST_CONTEXT, the inner run would report to this one.
  const options = { cwd: folder, encoding: "utf8", env: { ...process.env, NODE_TEST_CONTEXT: undefined } } as const;
  try {
    writeFileSync(join(folder, "sample.mjs"), `import { after, describe, test } from "node:test";\n${code}`);
    const run = spawnSync(process.execPath, ["--test", "--test-reporter", REPORTER, "sample.mjs"], options);
    const output = `<system-out><![CDATA[${run.stdout}]]></system-out>`;
    const status = run.status === 0 ? "run" : "fail";
    writeFileSync(join(folder, "junit.xml"), `<testcase name="p" status="${status}">${output}</testcase>`);
    return spawnSync(TEST_REPORT, ["junit.xml", "0"], options).stdout.trimEnd().split("\n");
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test("a worker that cannot start shows why, and leaves nothing open", async () => {
  await assert.rejects(Node.start("no-such-file.mjs"), /exited with 1:\n.*no-such-file\.mjs/);
});

test("a port cannot be reserved twice", async () => {
  const other = createSocket("udp4").unref();
  await assert.rejects(once(other.bind(await freePort(), "127.0.0.1"), "listening"), { code: "EADDRINUSE" });
});

test("an exit between two waits fails the next wait, and only that one", async () => {
  const child = spawn("false");
  need(child, () => "last words");
  await once(child, "close");
  await assert.rejects(soon(setImmediate(), "the next turn"), /false exited with 1:\nlast words/);
  await soon(setImmediate(), "the next turn");
});

test("a child that is released before or after its exit fails no wait", async () => {
  const [early, late] = [spawn("true"), spawn("true")];
  for (const child of [early, late]) need(child, () => "");
  release(early);
  await Promise.all([once(early, "close"), once(late, "close")]);
  release(late);
  await soon(setImmediate(), "the next turn");
});

test("skipped tests and suites are reported with their reasons", () => {
  const lines = report(`
    describe("suite", () => {
      test("passes", () => {});
      test("skips", { skip: "no server" }, () => {});
    });
    describe("skipped suite", { skip: "no browser" }, () => test("never runs", () => {}));`);
  assert.deepEqual(lines, ["SKIPPED p: no server", "SKIPPED p: no browser", "1 passed, 0 failed, 2 skipped"]);
});

test("a failed test and a failed hook each count once", () => {
  const lines = report(`
    describe("suite", () => test("it fails", () => Promise.reject(new Error("no"))));
    describe("bad hook", () => {
      after(() => Promise.reject(new Error("no")));
      test("passes", () => {});
    });`);
  assert.deepEqual(lines, ["FAILED p: it_fails", "FAILED p: bad_hook", "1 passed, 2 failed, 0 skipped"]);
});
