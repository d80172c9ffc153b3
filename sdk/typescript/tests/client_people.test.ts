/** Tokens that end, and calls in a user's name: with mocks, and with a real node. */
import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { Client as PageClient } from "../src/browser/index.ts";
import { Client, type ClientOptions, type Watch } from "../src/client/index.ts";
import { Code } from "../src/client/rpc.ts";
import { Refused } from "../src/errors.ts";
import { renewalTimes } from "../src/renewal.ts";
import { Cluster, freeAddress, lacksNodes, newFolder, troupe as command } from "./client_cluster.ts";
import { type Asked, MockNode, type Told, until } from "./client_mock.ts";
import { signed } from "./signed.ts";

renewalTimes.pause = 10;

const ENDED = { code: Code.UNAUTHENTICATED, message: "not executed: the token has ended" };

async function open(t: TestContext, answer: (call: Asked) => Told | undefined, options: ClientOptions = {}) {
  const node = await new MockNode(answer).start();
  const troupe = new Client(node.address, options);
  t.after(() => troupe.close().then(() => node.kill()));
  return { node, troupe };
}

test("users share a connection, and neither a request nor a key", async (t) => {
  const { node, troupe } = await open(t, ({ user }) => ({ value: user }));
  const users = Array.from({ length: 600 }, (_, i) => ["ann", "bob", ""][Math.floor(i / 7) % 3]!);
  assert.deepEqual(
    await Promise.all(users.map((user) => (user ? troupe.asUser(user) : troupe).call("a/1", "b"))),
    users,
  );
  assert.ok(node.messages.length < users.length);
  assert.equal(new Set(node.asked.map(({ sequence }) => sequence)).size, users.length);
  await troupe.asUser("ann").close();
  const key = "019b5a40-0000-7000-8000-000000000001";
  for (const user of ["ann", "bob", "ann"]) await troupe.asUser(user).call("a/1", "b", {}, { key });
  const [ann, bob, again] = node.asked.slice(-3).map(({ client }) => client);
  assert.ok(ann === again && ann !== bob);
  assert.equal(node.sockets.size, 1);
  for (const name of ["", undefined, "x".repeat(256), "\ud800"]) assert.throws(() => troupe.asUser(name!), Refused);
});

test("calls that are refused together share one renewal, once", async (t) => {
  let asked = 0;
  const answer = ({ token, id }: Asked) => (token === "t1" || id === "never" ? ENDED : { value: token });
  const { node, troupe } = await open(t, answer, { token: () => `t${++asked}` });
  assert.deepEqual(await Promise.all([1, 2, 3].map((n) => troupe.call(`a/${n}`, "b"))), ["t2", "t2", "t2"]);
  assert.equal(new Set(node.asked.map(({ sequence }) => sequence)).size, 3);
  await assert.rejects(troupe.call("a/never", "b"), { status: "UNAUTHENTICATED" });
  assert.equal(asked, 3);
});

test("a refused token tells nothing of an attempt that was lost", async (t) => {
  const { node, troupe } = await open(t, () => (node.messages.length > 1 ? ENDED : undefined));
  const call = troupe.call("a/1", "b");
  await until(() => node.messages.length === 1);
  node.hangUp();
  await assert.rejects(call, { status: "UNKNOWN" });
});

test("after a sleep no call leaves with the old token", async (t) => {
  const { troupe } = await open(t, ({ token }) => ({ value: token }), { token: () => signed(900) });
  const first = await troupe.call("a/1", "b");
  assert.equal(await troupe.call("a/1", "b"), first);
  const later = Date.now() + 3_600_000;
  t.mock.method(Date, "now", () => later);
  assert.notEqual(await troupe.call("a/1", "b"), first);
});

test("a function that throws, hangs or refuses", async (t) => {
  const failing = async (token: () => Promise<string>) =>
    (await open(t, () => ({}), { timeout: 200, token })).troupe.call("a/1", "b");
  let asked = 0;
  const throws = failing(() => Promise.reject(new Error(`no ${++asked}`)));
  await assert.rejects(throws, { message: /token function failed: no \d; the call was not executed/ });
  assert.ok(asked <= 5);
  await assert.rejects(
    failing(() => new Promise(() => {})),
    { message: /has not returned/, maybeExecuted: false },
  );
  await assert.rejects(
    failing(() => Promise.reject(new Refused("PERMISSION_DENIED"))),
    { status: "PERMISSION_DENIED" },
  );
});

test("a file that is renewed takes over at once", async (t) => {
  const folder = newFolder();
  t.after(() => rmSync(folder, { recursive: true }));
  const tokenFile = join(folder, "token");
  let good = signed(60);
  writeFileSync(tokenFile, good, { mode: 0o600 });
  const { troupe } = await open(t, ({ token }) => (token === good ? { value: 1 } : ENDED), { tokenFile });
  assert.equal(await troupe.call("a/1", "b"), 1);
  good = "x".repeat(8192);
  await assert.rejects(troupe.call("a/1", "b"), { status: "UNAUTHENTICATED" });
  writeFileSync(tokenFile, `\ufeffBearer ${good}\r\n`);
  assert.equal(await troupe.call("a/1", "b"), 1);
});

/** Returns the texts that are said in a chat, up to "end". */
async function textsOf(watch: Watch): Promise<string[]> {
  const texts: string[] = [];
  for await (const { event } of watch) {
    const text = (event as { text?: string } | undefined)?.text;
    if (text === "end") break;
    if (text) texts.push(text);
  }
  return texts;
}

test("watches of a real node go on while tokens of a few seconds come and go", { skip: lacksNodes }, async (t) => {
  const folder = newFolder();
  const [http, tokenFile] = [await freeAddress(), join(folder, "ann.token")];
  command("token key", folder);
  command("token create --role read --for shop", folder);
  writeFileSync(join(folder, "acl"), "bind impersonate shop\nbind write jwt:ann\n", { flag: "a" });
  const options = `--acl acl --jwt-keys jwks.json --jwt-issuer troupe --jwt-audience troupe --http-listen ${http}`;
  const cluster = await Cluster.start(1, options, folder);
  t.after(() => cluster.stop());
  // Signing holds up all clients, and a token has to outlast that on a busy machine.
  const sign = () => command("token sign --for ann --valid 5s", folder).trim();

  let cookie = "";
  const { fetch } = globalThis; // which keeps no cookies in Node.js
  t.mock.method(globalThis, "fetch", (url: string, init: { headers: object }) =>
    fetch(url, { ...init, headers: { Cookie: `troupe-token=${cookie}`, ...init.headers } }),
  );
  let renewals = 0;
  const renewFile = () => writeFileSync(tokenFile, sign(), { mode: 0o600 });
  renewFile();
  const shop = new Client(cluster.address, { tokenFile: join(folder, "shop.token") });
  const clients = [
    new Client(cluster.address, { token: sign }),
    new Client(cluster.address, { tokenFile }),
    shop.asUser("ann"),
    new PageClient(`http://${http}`, { token: () => (renewals++, sign()) }),
    new PageClient(`http://${http}`, { token: () => void (cookie = sign()) }),
  ];
  t.after(() => Promise.all([shop, ...clients].map(async (client) => client.close())));
  const watches = await Promise.all(clients.map((client) => client.watch("chat:lobby").begun()));
  const heard = Promise.all(watches.map(textsOf));
  const said: string[] = [];
  while (renewals < 4) {
    said.push(String(said.length));
    if (said.length % clients.length === 1) renewFile();
    await clients[said.length % clients.length]!.call("chat/lobby", "say", { name: "ann", text: said.at(-1) });
  }
  await shop.asUser("ann").call("chat/lobby", "say", { name: "ann", text: "end" });
  for (const texts of await heard) assert.deepEqual(texts, said);
  await assert.rejects(shop.asUser("bob").watch("chat:lobby").next(), { status: "PERMISSION_DENIED" });
});
