import assert from "node:assert/strict";
import { test } from "node:test";
import { mergeGroups, traceHref } from "../src/failures";
import { bytes, count, fromBase64, list, shortList, time, toBase64 } from "../src/format";
import { readEntities, readHistory } from "../src/paging";
import { arcsOf, changesOf, partitionAt, TRACKS } from "../src/parts/ring_layout";
import { conditionsOf } from "../src/parts/conditions";
import { fromAll } from "../src/poll";
import { flowsOf, quantile } from "../src/rates";
import { extend } from "../src/series";
import { mergeTasks, sumByName } from "../src/tasks";
import type { NodeStatus } from "../src/types";

test("figures read well", () => {
  assert.deepEqual([0, 0.01, 3.42, 9, 1204.6, "4096", undefined, NaN].map(count), [
    "0",
    "<0.1",
    "3.4",
    "9",
    "1,205",
    "4,096",
    "0",
    "–",
  ]);
  assert.deepEqual([0, 1023, 1536, 20480, 5 * 2 ** 20].map(bytes), ["0 B", "1,023 B", "1.5 KiB", "20 KiB", "5.0 MiB"]);
  assert.deepEqual([0, 0.034, 0.45, 2.84, 12.4, 3400, 61_000, 7_200_000].map(time), [
    "0 ms",
    "34 µs",
    "0.45 ms",
    "2.8 ms",
    "12 ms",
    "3.4 s",
    "1 min",
    "2 h",
  ]);
  assert.equal(list(["a", "b", "c"]), "a, b and c");
});

test("an id of any characters survives base64", () => {
  for (const id of ["42", "Ærø/№ 7", "🎸"]) assert.equal(fromBase64(toBase64(id)), id);
});

test("each partition of the ring is found where it is drawn", () => {
  const owner = Array.from({ length: 4096 }, (_, at) => (at % 7 === 0 ? 0 : 1 + (at % 3)));
  const arcs = arcsOf({ nodes: ["n2", "n1", "n3"], owner });
  assert.deepEqual(
    arcs.map((arc) => arc.node),
    ["", "n1", "n2", "n3"],
  );
  for (const arc of arcs)
    arc.partitions.forEach((partition, at) => {
      const columns = Math.ceil(arc.partitions.length / TRACKS);
      const angle = arc.from + ((Math.floor(at / TRACKS) + 0.5) / columns) * (arc.to - arc.from);
      assert.equal(partitionAt(arcs, angle, ((at % TRACKS) + 0.5) / TRACKS), partition);
    });
  assert.equal(partitionAt(arcs, 1, 1.01), undefined);
});

test("the arcs of many nodes fill most of the ring", () => {
  const nodes = Array.from({ length: 256 }, (_, at) => `n${at}`);
  const arcs = arcsOf({ nodes, owner: Array.from({ length: 4096 }, (_, at) => 1 + (at % nodes.length)) });
  assert.ok(arcs.reduce((sum, arc) => sum + arc.to - arc.from, 0) > 0.9 * 2 * Math.PI);
});

test("a long list is cut", () => {
  assert.equal(shortList([..."abcdefghi"]), list([..."abcdefghi"]));
  assert.equal(shortList([..."abcdefghij"]), "a, b, c, d, e, f, g, h and 2 more");
});

test("all nodes are asked, twelve at a time", async () => {
  const nodes = Array.from({ length: 128 }, (_, at) => `n${at}`);
  let [inFlight, most] = [0, 0];
  const answers = await fromAll(nodes, async (node) => {
    most = Math.max(most, ++inFlight);
    await new Promise(setImmediate);
    inFlight--;
    if (node === "n0") throw new Error("no answer");
    return node;
  });
  assert.deepEqual(
    [...answers],
    nodes.slice(1).map((node) => [node, node]),
  );
  assert.equal(most, 12);
});

test("a move is told from whom to whom, whatever numbers the nodes have", () => {
  const before = { nodes: ["a", "b"], owner: [1, 1, 2, 2] };
  const now = { nodes: ["b", "a", "c"], owner: [2, 3, 1, 3] };
  const { partitions, moves } = changesOf(before, now);
  assert.deepEqual([...partitions], [1, 3]);
  assert.deepEqual(moves, [
    { from: "a", to: "c", partitions: 1 },
    { from: "b", to: "c", partitions: 1 },
  ]);
  assert.equal(changesOf(undefined, now).moves.length, 0);
});

test("a quantile lies in its class", () => {
  assert.equal(quantile([1, 2, 4], [0, 10, 0, 0], 0.5), 1.5);
  assert.equal(quantile([1, 2, 4], [0, 0, 0, 5], 0.99), 4);
  assert.ok(Number.isNaN(quantile([1, 2], [0, 0, 0], 0.5)));
});

test("rates are the difference between two answers, of all nodes together", () => {
  const sample = (at_ms: number, calls: number) => ({
    at_ms,
    latency_ms: [1],
    kinds: [{ kind: "venue", calls, latency: [calls, 0] }],
  });
  const before = new Map([
    ["a", sample(1000, 10)],
    ["b", sample(1000, 0)],
  ]);
  const now = new Map([
    ["a", sample(3000, 30)],
    ["b", sample(2000, 5)],
  ]);
  assert.equal(flowsOf({ now, before })[0]?.callsPerS, 15);
  assert.ok(Number.isNaN(flowsOf({ now })[0]?.callsPerS));
  assert.equal(flowsOf({ now: new Map([["a", sample(4000, 2)]]), before: now })[0]?.callsPerS, 0); // the node was started again
});

test("a line goes on with what is new", () => {
  const span = (end_ms: number, values: number[]) => ({
    span: "minute",
    step_ms: 1000,
    end_ms,
    lines: [{ name: "calls", unit: "/s", values }],
  });
  const first = extend(undefined, span(3000, [1, -1, 3]), 4);
  const next = extend(first, span(5000, [4, 5]), 4);
  assert.deepEqual(next.values.get("calls"), [NaN, 3, 4, 5]);
  assert.equal(next.endMs, 5000);
  assert.deepEqual(extend(next, span(9000, [6]), 6).values.get("calls"), [4, 5, NaN, NaN, NaN, 6]);
});

const member = (name: string) => ({ name, state: "active", owned: 8, proposed: 8 });
const members = { members: [member("n1"), member("n2")], partitions: 16 };

/** Returns the boxes as text. more: of the status of each node that answers. */
function boxes(...more: Partial<NodeStatus>[]): string[] {
  const well = { state: "serving", partitions_owned: 8 };
  const statuses = new Map(more.map((one, at) => [`n${at + 1}`, { name: `n${at + 1}`, ...well, ...one }]));
  return conditionsOf(members, statuses, ["n1", "n2"]).map(
    (box) => `${box.lead.title}: ${[...box.lines].map(([text, nodes]) => [...nodes, text].join(" ")).join("; ")}`,
  );
}

test("one cause is one box, the worst first", () => {
  const note = { cause: "security", level: "note", title: "Unsafe", text: "no TLS" };
  const fails = { cause: "store_fails", level: "critical", title: "Fails", text: "late" };
  const full = { cause: "store_full", level: "critical", title: "Full", text: "no room" };
  const dead = { cause: "node_dead", level: "degraded", title: "Died", text: "n3 has died", of_cluster: true };
  assert.deepEqual(boxes({}, {}), []);
  assert.deepEqual(boxes({ troubles: [note, fails, dead] }, { troubles: [note, full, dead] }), [
    "Full: n1 late; n2 no room",
    "Died: n3 has died",
    "Unsafe: n1 n2 no TLS",
  ]);
});

test("the page adds only what no node can tell", () => {
  assert.match(boxes({}, { partitions_owned: 5 }).join(), /The nodes own 13 of 16 partitions in total/);
  assert.deepEqual(boxes({}), ["A node is not responding: n2 does not report its status"]);
});

test("task statistics add up over nodes", () => {
  const [sum] = sumByName([
    { node: "n1", names: [{ name: "mail", queued: 1, succeeded: "2", oldest_wait_ms: "900" }] },
    { node: "n2", names: [{ name: "mail", succeeded: "3", oldest_wait_ms: "1000" }] },
  ]);
  assert.deepEqual([sum?.queued, sum?.succeeded, sum?.oldest_wait_ms], [1, 5, 1000]);
});

test("the store adds only tasks that can be out of memory", () => {
  const task = (key: string, phase: string) => ({ entity: "a/1", kind: "a", id: "MQ==", name: "mail", key, phase });
  const waiting = { ...task("waiting", "backoff"), not_before_ms: "5" };
  const saved = [task("retried", "parked"), task("ended", "running"), task("old", "parked"), waiting];
  assert.deepEqual(mergeTasks([], [task("unloaded", "queued")]), [task("unloaded", "queued")]);
  const merged = mergeTasks([{ node: "n1", tasks: [task("retried", "running")] }], saved);
  assert.deepEqual(merged, [task("retried", "running"), task("old", "parked"), waiting]);
});

test("background runs count as calls", () => {
  const rows = (status: string, calls: number) => [{ method: "ring", statuses: [{ status, calls }] }];
  const sample = (at_ms: number, failed: number) =>
    new Map([
      ["a", { at_ms, kinds: [{ kind: "k", calls: 1, methods: rows("OK", 1), background: rows("INTERNAL", failed) }] }],
    ]);
  const { calls, errors, callsPerS, methods } = flowsOf({ before: sample(0, 1), now: sample(1000, 3) })[0]!;
  assert.deepEqual([calls, errors, callsPerS], [4, 3, 2]);
  assert.deepEqual(methods, [{ method: "ring", calls: 4, errors: 3, perSecond: 2, worst: "INTERNAL" }]);
});

test("a group spans the times of all nodes, and has the latest stack", () => {
  const reply = (first_ms: number, last_ms: number) => ({
    failures: [{ key: "1", kind: "k", error_class: "E", count: 2, first_ms, last_ms, stack: `at ${last_ms}` }],
  });
  const [group] = mergeGroups(new Map(Object.entries({ a: reply(3, 4), b: reply(5, 9), c: reply(1, 2) })), "failures");
  assert.deepEqual([group?.count, group?.first_ms, group?.last_ms, group?.stack], [6, 1, 9, "at 9"]);
});

test("a trace link needs a web address and a trace id", () => {
  const id = "ab".repeat(16);
  assert.equal(traceHref("https://t.example/trace/", id), `https://t.example/trace/${id}`);
  assert.equal(traceHref("javascript:{trace_id}", id), undefined);
  assert.equal(traceHref("https://t.example/", "../x"), undefined);
});

test("a page skips a limited number of empty replies", async () => {
  const ask = ({ before = 301 }: { before?: number }) => {
    const changes = Array.from({ length: 100 }, (_, i) => before - 1 - i);
    const records = changes.map((change) => ({ change, at: new Date(change).toISOString() }));
    return Promise.resolve({ records, next: changes.at(-1) });
  };
  const { records, next } = await readHistory(ask, { field: "", trace: "", until: "105" }, undefined);
  assert.deepEqual([records[0]?.change, records.length, next], [105, 20, 86]);
  const empty = ({ partition = 0 }: { partition?: number }) =>
    Promise.resolve({ more: true, next_partition: partition + 1 });
  assert.deepEqual(await readEntities(empty), { rows: [], next: { after: "", partition: 20 } });
});
