/** Whatever JSON a node lets through costs at most its own call. The worker is not strict here. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import * as fc from "fast-check";
import { Cluster, freeAddress, lacksNodes, newFolder } from "./client_cluster.ts";
import { kinds, Node } from "./node.ts";

const DIGITS = "7".repeat(200_000);

let node: Node;
before(async () => (node = await Node.start(kinds("odd.ts"))));
after(() => node.close());

/** Sends invocations, with a text in the place of "?", and returns the beginning of each result. */
async function results(text: string, ...invocations: unknown[][]): Promise<unknown[][][]> {
  node.send(JSON.stringify({ do: invocations }).replaceAll('"?"', () => text));
  const done = (await node.receive("done")) as [number, unknown[][]][];
  return done.map(([, all]) => all.map((result) => result.slice(0, 2)));
}

const refused = ["refused", "INVALID_ARGUMENT"];
const good = ["durable", 1];

test("only the call with the number is refused", async () => {
  for (const text of [DIGITS, "-1e999", '{"$set":[1e999]}', '{"$map":[[1,1e999]]}']) {
    const put = (value: unknown) => node.request("put", value);
    const found = await results(
      text,
      node.invocation(1, "odd/a", put(1), put("?"), put(1)),
      node.invocation(2, "odd/b", node.request("topic", "?", "event"), put(1)),
      [3, "odd", "c", { anything: "?" }, 0, false, [node.request("", null, "judge")]],
    );
    assert.deepEqual(found, [[good, refused, good], [refused, good], [refused]]);
  }
});

test("a state that is nested too deep", async () => {
  const calls = [node.request("", null, "judge"), node.request("", null, "start")];
  const invocation = [1, "odd", "a", { anything: "?" }, 0, false, calls];
  assert.deepEqual(await results("[".repeat(120) + "]".repeat(120), invocation), [[refused, refused]]);
});

test("a text with millions of escapes beside a form", async () => {
  const text = `[{"$date":"2030-01-01T00:00:00.000Z"},"${'a\\"'.repeat(4_000_000)}"]`;
  const [[result] = []] = await results(text, node.invocation(1, "odd/a", node.request("clear", "?")));
  assert.deepEqual(result, ["durable", null]);
});

test("an answer with such a number", async () => {
  node.send({ do: [node.invocation(1, "odd/a", node.request("relay"))] });
  node.send(`{"answer":[[${(await node.receive("call"))[0][0]},"OK",1e999]]}`);
  assert.deepEqual((await node.receive("done"))[0][1][0].slice(0, 2), refused);
});

test("an error whose message and stack are no texts", async () => {
  assert.equal((await node.call("odd/a", "forge", { message: null, stack: 5 }))[0], "failed");
});

test("an error with a very long text", async () => {
  const result = await node.call("odd/a", "forge", { message: "x".repeat(9e6), stack: "y".repeat(5e6) });
  assert.equal(result[0], "failed");
  assert.ok(JSON.stringify([result, node.logs]).length < 1e6);
});

test("the next call of an invocation does not change an assigned constant", async () => {
  const all = await node.run("odd/d", ...["clear", "add", "add"].map((method) => node.request(method)));
  assert.deepEqual(
    all.map(([, reply]) => reply),
    [null, 0, 0],
  );
  assert.deepEqual(node.states["odd/d"].items, ["x", "x"]);
});

test("a field that is cleared while another is set", async () => {
  for (const request of [{}, { remove: true }])
    assert.match((await node.call("odd/e", "swap", request))[1], /Odd\.anything is undefined/);
});

const scalars = fc.oneof(
  fc.constantFrom(
    ...[DIGITS, `"${DIGITS}"`, "7".repeat(5000), `0.${DIGITS}`, `1e${DIGITS}`, "1e999", "-0", "1E-999", "null"],
    ...['"\\u0000"', '"\\ud83d"', '"\\ud83d\\ude00"', '"\\\\"', '"\\\\ud"', '"{ \\t"', "{ \t}", "{ \t\n}", '"AA="'],
    ...['"+275760-09-13T00:00:00.000Z"', "[".repeat(63) + "]".repeat(63), "[[1,2],[1,3]]"],
  ),
  fc.json({ maxDepth: 0 }),
);
const names = fc.constantFrom(
  "a",
  "__proto__",
  "toJSON",
  "then",
  "$date",
  "$$map",
  "$map",
  "$set",
  "$bigint",
  "$uint8array",
);
const texts = fc.letrec<{ text: string }>((tie) => ({
  text: fc.oneof(
    { maxDepth: 3 },
    scalars,
    fc.array(tie("text"), { maxLength: 3 }).map((items) => `[\n${items.join(" ,\t")}]`),
    fc
      .tuple(fc.constantFrom("{", "{ \t"), fc.array(fc.tuple(names, tie("text")), { maxLength: 2 }))
      .map(([brace, members]) => `${brace}${members.map(([name, text]) => `"${name}":${text}`).join()}}`),
  ),
})).text;

test("through a node, each request is served or refused as invalid", { skip: lacksNodes }, async () => {
  const [folder, address] = [newFolder(), await freeAddress()];
  const main = fileURLToPath(new URL("../dist/worker/main.js", import.meta.url));
  const script = `#!/bin/sh\nexec '${process.execPath}' '${main}' '${kinds("odd.ts")}'\n`;
  writeFileSync(join(folder, "worker"), script, { mode: 0o755 });
  const cluster = await Cluster.start(1, `--worker ./worker --worker-copies 1 --http-listen ${address}`, folder);
  const call = async (method: string, body: string) => {
    const headers = { "Content-Type": "application/json" };
    const response = await fetch(`http://${address}/v1/call/odd/a/${method}`, { method: "POST", headers, body });
    return { status: response.status, text: await response.text() };
  };
  const check = async (body: string) => {
    const { status, text } = await call("put", body);
    assert.ok(status === 200 || status === 400, text);
  };
  try {
    const pid = await call("pid", "{}");
    const seed = Number(process.env["TEST_SEED"] ?? 1);
    await fc.assert(fc.property(texts, check), { seed, numRuns: Number(process.env["TEST_EXAMPLES"] ?? 300) });
    assert.deepEqual(await call("pid", "{}"), pid);
  } finally {
    await cluster.stop();
  }
});
