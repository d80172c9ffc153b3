/** The messages as docs/reference/wire-protocol.md shows them byte by byte, and bytes that are no messages. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Owners } from "../src/client/owners.ts";
import { readPollReply } from "../src/client/polls.ts";
import { callBody, callHead, Code, readReply, requestBody, result } from "../src/client/rpc.ts";
import { Malformed, NOTHING, Reader, Writer } from "../src/client/wire.ts";
import { xxh3 } from "../src/client/xxh3.ts";

const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");

test("the request of the manual", () => {
  const body = callBody(callHead("counter", "42", "incr"), NOTHING, {});
  const request = requestBody({ timeoutMs: 2000, client: 0n, acked: 0n, token: "" }, [{ body, sequence: 0n }]);
  assert.deepEqual(request, hex("08 d0 0f 1a 13 0a 07 63 6f 75 6e 74 65 72 12 02 34 32 1a 04 69 6e 63 72"));
});

test("the reply of the manual", () => {
  const reply = hex("0a 06 12 02 08 01 20 01");
  assert.deepEqual(readReply(reply, 1), [{ ...result(), payload: hex("08 01"), version: 1 }]);
});

test("the poll of the manual", () => {
  const news = hex("0a 16 0a 04 6e 65 77 73 12 03 31 2e 32 1a 09 0a 03 31 2e 32 12 02 68 69");
  const events = [{ token: "1.2", json: "", payload: Buffer.from("hi") }];
  const told = { topic: "news", token: "1.2", events, resync: false, missed: 0, view: undefined };
  assert.deepEqual(readPollReply(news), [told]);
});

test("a request with everything", () => {
  const body = callBody(NOTHING, Buffer.from("{}"), { json: true, ack: 2 });
  const request = requestBody({ timeoutMs: 1, client: 2n, acked: 3n, token: "t" }, [{ body, sequence: 5n }]);
  const call = "22 02 7b 7d 30 02 38 01 29 05 00 00 00 00 00 00 00";
  assert.deepEqual(request, hex(`08 01 11 02 00 00 00 00 00 00 00 31 03 00 00 00 00 00 00 00 4a 01 74 1a 11 ${call}`));
});

test("the refusal of a request is that of each call", () => {
  const reply = new Writer().number(2, Code.INVALID_ARGUMENT).text(3, "why").finish();
  const refused = result(Code.INVALID_ARGUMENT, "why", { reason: "NODE", execution: "NOT_STARTED" });
  assert.deepEqual(readReply(reply, 2), [refused, refused]);
});

test("numbers of any size", () => {
  for (const value of [1, 127, 128, 300, 2 ** 32, 2 ** 53]) {
    const of = new Reader(new Writer().number(1, value).number(2, 7).finish());
    assert.deepEqual([of.next(), of.field, of.number()], [true, 1, value]);
    assert.deepEqual([of.next(), of.field, of.number(), of.next()], [true, 2, 7, false]);
  }
});

test("unknown fields are skipped", () => {
  const more = Buffer.concat([new Writer().number(1000, 1).fixed64(50, 1n).finish(), hex("9d 03 00 00 00 00")]);
  const one = new Writer().raw(more).text(2, "1").raw(more).text(99, "x").finish();
  const reply = new Writer().raw(more).bytes(1, one).finish();
  assert.deepEqual(readReply(reply, 1), [{ ...result(), payload: Buffer.from("1") }]);
});

test("what is no message: an answer, or Malformed", () => {
  const parts = new Writer()
    .number(1, 5)
    .text(2, "12")
    .text(3, "ü")
    .fixed64(7, 9n)
    .number(4, 2 ** 53);
  const reply = new Writer().bytes(1, parts.finish()).finish();
  let seed = 1;
  const random = (below: number) => (seed = (seed * 48271) % 0x7fffffff) % below;
  let malformed = 0;
  for (let i = 0; i < 20_000; i++) {
    const bytes = Buffer.from(reply.subarray(0, (i % reply.length) + 1));
    for (let changes = random(3); changes > 0; changes--) bytes[random(bytes.length)] = random(256);
    try {
      readReply(bytes, 1);
      readPollReply(bytes);
    } catch (error) {
      assert.ok(error instanceof Malformed, String(error));
      malformed++;
    }
  }
  assert.ok(malformed > 10_000);
});

test("hashes are those of the nodes", () => {
  const data = Buffer.from(Array.from({ length: 319 }, (_, i) => (i * 31 + 7) & 255));
  // Made by xxhash 0.8: one of each way in which sizes are treated, and where they meet.
  const known = new Map(HASHES);
  for (const [size, hash] of known) assert.equal(xxh3(data.subarray(0, size)).toString(16).padStart(16, "0"), hash);
});

test("the map of owners", () => {
  const owners = new Owners();
  const owner = (node: string, epoch: number, partitions = 256) => ({
    node,
    epoch,
    partitions,
    address: "",
    clusterUid: "",
  });
  owners.learn(0x1234, owner("n1", 1, 100), "n0"); // no number of partitions
  assert.ok(owners.isEmpty);
  owners.learn(0x1234, owner("n1", 5), "n0");
  assert.deepEqual([owners.ownerOf(0x12ff), owners.ownerOf(0x1300)], ["n1", undefined]);
  owners.learn(0x1234, owner("n2", 4), "n0"); // old news
  assert.equal(owners.ownerOf(0x1234), "n1");
  owners.learn(0x1234, owner("n2", 4), "n1"); // the owner says that it is none
  assert.equal(owners.ownerOf(0x1234), "n2");
  owners.learn(0xffff, owner("n3", 1, 65536), "n0"); // another cluster
  assert.deepEqual([owners.ownerOf(0x1234), owners.ownerOf(0xffff)], [undefined, "n3"]);
});

const HASHES: [number, string][] = [
  [1, "4c5cca45d0f4811f"],
  [3, "15f7093b173d005c"],
  [4, "dca012f95811b6b9"],
  [8, "dec6a9a43575982e"],
  [9, "cbe393399f17ffbd"],
  [16, "7e484c18d74895d0"],
  [17, "208bde5ee2bed407"],
  [33, "199a362122d71f46"],
  [65, "fab36b851b94ce20"],
  [128, "f92b70eaa21a6288"],
  [129, "f8f76713f2bb60fa"],
  [240, "ccc7375172c41f03"],
  [241, "0b3b630948ce4a00"],
  [257, "12ef0ff633841459"],
  [319, "29fe23f82501f66c"],
];
