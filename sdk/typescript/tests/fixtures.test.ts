/** The fixtures of these tests: a dead child fails a test at once, and ports stay reserved. */
import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { test } from "node:test";
import { Node } from "./node.ts";
import { freePort } from "./ports.mjs";

test("a worker that cannot start shows why, and leaves nothing open", async () => {
  await assert.rejects(Node.start("no-such-file.mjs"), /exited with 1:\n.*no-such-file\.mjs/);
});

test("a port cannot be reserved twice", async () => {
  const other = createSocket("udp4").unref();
  await assert.rejects(once(other.bind(await freePort(), "127.0.0.1"), "listening"), { code: "EADDRINUSE" });
});
