/** The parser of server-sent events, against the rules of the standard. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Block, newBlockParser } from "../../src/browser/sse.ts";

const CASES: [string, Block[]][] = [
  ["retry: 700\n\n:\n\nid: a=2\n\n", [{ retry: 700 }, { id: "a=2" }]],
  ['event: view\nid: 1\ndata: {"x":"a: b"}\n\n', [{ event: "view", id: "1", data: '{"x":"a: b"}' }]],
  ["data: a\n: comment\ndata:b\ndata:  c\ndata\n\ndata\n\n", [{ data: "a\nb\n c\n" }, { data: "" }]],
  ["\ufeffdata: \ufeffa\n\n\ufeffdata: b\n\n", [{ data: "\ufeffa" }]],
  ["data: é\u2028\u2029\u0085\0\v\f🎭e\u0301\n\n", [{ data: "é\u2028\u2029\u0085\0\v\f🎭e\u0301" }]],
  ["id: a\0\nretry: 1e3\nretry:\ndata : a\nData: a\n\nid\n\n", [{ id: "" }]],
  ["\n\n\ndata: a\n\ndata: unfinished\n", [{ data: "a" }]],
];

test("blocks are the same for every line ending and chunk size", () => {
  for (const [text, expected] of CASES) {
    for (const ending of ["\n", "\r", "\r\n"]) {
      const bytes = new TextEncoder().encode(text.replaceAll("\n", ending));
      for (let size = 1; size <= bytes.length; size++) {
        const parse = newBlockParser();
        const blocks: Block[] = [];
        for (let at = 0; at < bytes.length; at += size)
          blocks.push(...parse(bytes.subarray(at, at + size)), ...parse(new Uint8Array()));
        assert.deepEqual(blocks, expected, JSON.stringify([text, ending, size]));
      }
    }
  }
});
