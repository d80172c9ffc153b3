/** An application's errors on their way through a real node, to each client and in a world. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { Client, type Refused } from "troupe";
import { Client as BrowserClient } from "troupe/browser";
import { World } from "troupe/test";
import { Code } from "../../src/client/rpc.ts";
import { DEADLINE_MS, until } from "../children.ts";
import { Cluster, freeAddress, lacksNodes, newFolder } from "../client_cluster.ts";
import { needs } from "../node.ts";
import { compiled } from "../support/compiled.ts";
import { Fan, FIELDS, Gig, reserve } from "./gigs.ts";

type Call = (entity: string, method: string, request?: unknown) => PromiseLike<any>;

const OWN = { ...FIELDS, reason: "APPLICATION", applicationMessage: "sold out" };
const PHRASES = [
  "request id",
  "this request id is older than the entity's deduplication window",
  "not executed",
  "not executed: x",
  "a: not executed",
  "with the same request id",
  "x/y refused the transaction: no",
  "the node is cut off",
  "has no method",
  "no kind",
  "the entity's node does not run the code that this call needs",
  "unknown or duplicate query parameter 'attempt'",
];
const STATUSES = Object.keys(Code).filter((status) => status !== "OK");

/** Checks that a code and data arrive by each way. `name` keeps the entities of different clients apart. */
async function checkFields(call: Call, name: string): Promise<void> {
  const fails = (...words: Parameters<Call>) => Promise.resolve(call(...words));
  const soldOut = { ...OWN, status: "FAILED_PRECONDITION" };
  await assert.rejects(fails("gig/g", "book"), { ...soldOut, message: "sold out" });
  await assert.rejects(fails("gig/g", "defer"), soldOut);
  await assert.rejects(fails("gig/g", "large"), (error: Refused) => error.code === "sold_out" && !("data" in error));
  await assert.rejects(fails(`fan/${name}`, "relay", { method: "book" }), soldOut);
  await assert.rejects(fails(`fan/${name}`, "relay", { method: "crash" }), { status: "INTERNAL", reason: "FAULT" });
  await assert.rejects(fails(`fan/${name}`, "join"), { ...soldOut, refusedBy: "gig/g" });
  await assert.rejects(fails(`fan/${name}`, "plan", { cron: "0 7 * * *", zone: "PST" }), {
    status: "INVALID_ARGUMENT",
  });
  assert.deepEqual(await call(`fan/${name}`, "inspect"), OWN);

  const heard = async (method: string, request?: string) => {
    const entity = `fan/${name} ${method} ${request}`;
    await call(entity, method, request);
    await until(() => Promise.resolve(call(entity, "heard")), `the outcome of ${entity}`);
    return call(entity, "heard");
  };
  const failure = { ...FIELDS, status: "FAILED_PRECONDITION" };
  const message = { kind: "gig", id: "g", method: "book", request: { seat: 7 }, text: "sold out" };
  assert.deepEqual(await heard("tell"), { ...failure, ...message });
  for (const how of ["own", "ask"]) assert.deepEqual(await heard("start", how), { ...failure, message: "sold out" });
}

test("in a world", needs("troupe-world"), async () => {
  const world = new World({ tasks: { reserve } }, Gig, Fan);
  await checkFields(async (entity, method, request) => {
    await world.advance(1); // time passes between polls, as on a node
    const [kind, id] = entity.split("/") as [string, string];
    const handle: any = kind === "gig" ? world.get(Gig, id) : world.get(Fan, id);
    return handle[method](request);
  }, "a");
  await world.close();
});

describe("through a node", { skip: lacksNodes }, () => {
  let cluster: Cluster;
  let clients: { rpc: Client; http: BrowserClient };

  before(async () => {
    const [folder, address] = [newFolder(), await freeAddress()];
    const files = ["../../dist/worker/main.js", "gigs.ts"].map((file) => compiled(new URL(file, import.meta.url)));
    writeFileSync(join(folder, "worker"), `#!/bin/sh\nexec "${[process.execPath, ...files].join('" "')}"\n`, {
      mode: 0o755,
    });
    cluster = await Cluster.start(1, `--worker ./worker --worker-copies 1 --http-listen ${address}`, folder);
    const options = { timeout: DEADLINE_MS };
    clients = { rpc: new Client(cluster.address, options), http: new BrowserClient(`http://${address}`, options) };
  });
  after(async () => {
    clients.http.close();
    await clients.rpc.close();
    await cluster.stop();
  });

  for (const name of ["rpc", "http"] as const) {
    test(`${name}: a code and data arrive by each way`, () =>
      checkFields((...call) => clients[name].call(...call), name));

    test(`${name}: a remembered refusal has them too`, async () => {
      for (let i = 0; i < 2; i++)
        await assert.rejects(clients[name].call("fan/r", "join", undefined, { key: name }), {
          ...OWN,
          refusedBy: "gig/g",
        });
    });

    test(`${name}: the node's phrases mean nothing in an application's text`, async () => {
      const behavior = async (status: string, text: string) => {
        const entity = `gig/${name} ${status} ${PHRASES.indexOf(text)}`;
        const error: Refused | undefined = await clients[name].call(entity, "say_once", { status, text }).then(
          () => undefined,
          (thrown: unknown) => thrown as Refused,
        );
        if (error !== undefined) {
          assert.equal(error.applicationMessage, text, entity);
          assert.ok(error.message.startsWith(text), error.message);
        }
        return { status, runs: await clients[name].call(entity, "runs"), error: { ...error }, reason: error?.reason };
      };
      const compare = async (status: string) => {
        const [neutral, ...others] = await Promise.all(["no", ...PHRASES].map((text) => behavior(status, text)));
        assert.deepEqual(others, Array(PHRASES.length).fill(neutral));
      };
      await Promise.all(STATUSES.map(compare));
    });
  }

  test("a page's first attempt is not a repetition", async () => {
    assert.equal(await clients.http.call("gig/first", "confirm"), false);
    assert.deepEqual(await clients.http.transaction((t) => [t("gig", "first").confirm()]), [false]);
  });
});
