/** The client against a real cluster, whose nodes are killed, and speak TLS. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";
import { Client, type ClientOptions } from "../src/client/index.ts";
import { times } from "../src/client/times.ts";
import { Refused, Unanswered } from "../src/errors.ts";
import { DEADLINE_MS } from "./children.ts";
import { Cluster, lacksNodes, newFolder, troupe as run } from "./client_cluster.ts";

/** The kinds of `apps/counter` and `apps/chat`, as callers see them. */
interface Kinds {
  counter: {
    incr(request: { by?: number }): { value: string };
    incr_durable(request: { by?: number }): { value: string };
    read(): { value: string };
  };
  chat: { say(request: { name: string; text: string }): unknown };
}

/** A call with wrong keys reports the handshake's error at its deadline. */
const HANDSHAKE_MS = 4000;

times.patienceAlone = DEADLINE_MS; // a health check waits behind a large request

const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function startCluster(size: number, options?: string, folder?: string): Promise<Cluster> {
  const cluster = await Cluster.start(size, options, folder);
  closers.push(() => cluster.stop());
  return cluster;
}

function client(cluster: Cluster, options?: ClientOptions): Client<Kinds> {
  const opened = new Client<Kinds>(cluster.address, { timeout: DEADLINE_MS, ...options });
  closers.push(() => opened.close());
  return opened;
}

const refused = (status: string) => (error: unknown) => error instanceof Refused && error.status === status;

describe("one node", { skip: lacksNodes }, () => {
  test("calls", async () => {
    const troupe = client(await startCluster(1));
    const counter = troupe.get("counter", "a/ü");
    assert.deepEqual(await counter.incr({ by: 3 }), { value: "3" });
    assert.deepEqual(await counter.incr_durable({}, { key: "once" }), { value: "4" });
    assert.deepEqual(await counter.incr_durable({}, { key: "once" }), { value: "4" });
    assert.equal((await troupe.state("counter/a/ü")).value, "4");
    await assert.rejects(troupe.state("counter/nobody"), refused("NOT_FOUND"));
    await assert.rejects(troupe.call("counter/a", "decr"), refused("UNIMPLEMENTED"));
    await assert.rejects(troupe.call("counter/a", "incr", { by: "many" }), refused("INVALID_ARGUMENT"));
    await assert.rejects(troupe.call("kounter/a", "incr"), refused("NOT_FOUND"));
  });

  test("ten thousand calls at once", async () => {
    const troupe = client(await startCluster(1));
    const calls = Array.from({ length: 10_000 }, (_, i) => troupe.get("counter", `many${i % 100}`).incr({}));
    const told = await Promise.all(calls);
    assert.equal(told.filter(({ value }) => value === "100").length, 100);
  });

  test("large requests", async () => {
    const troupe = client(await startCluster(1));
    const note = "A".repeat(20 << 20);
    await assert.rejects(troupe.call("counter/a", "set", { note }), /at most 64 fit/);
    await assert.rejects(troupe.call("counter/a", "set", { note: note + note }), /the limit is 32 MiB/);
    await troupe.get("counter", "a").read();
  });

  test("a process with nothing else to do ends", async () => {
    const cluster = await startCluster(1);
    const index = new URL("../dist/client/index.js", import.meta.url).href;
    const program = `import { Client } from "${index}"; const troupe = new Client("${cluster.address}");
      const news = troupe.watch("counter:a"); troupe.call("counter/a", "incr").then(console.log);`;
    const words = ["--input-type=module", "--eval", program];
    const { stdout } = await promisify(execFile)(process.execPath, words, { timeout: DEADLINE_MS });
    assert.equal(stdout, "{ value: '1' }\n");
  });
});

describe("three nodes", { skip: lacksNodes }, () => {
  test("each call counts once while nodes are killed", async () => {
    const cluster = await startCluster(3);
    const troupe = client(cluster);
    const counted = Array<number>(20).fill(0);
    let over = false;
    const tasks = counted.map(async (_, i) => {
      for (; !over; counted[i]!++) await troupe.get("counter", `c${i}`).incr_durable({});
    });
    const sum = () => counted.reduce((a, b) => a + b);
    for (const i of [0, 1, 2, 0]) {
      for (const before = sum(); sum() < before + 500;) await pause(10);
      await cluster.kill(i);
      await cluster.start(i);
    }
    over = true;
    await Promise.all(tasks);
    const values = await Promise.all(counted.map((_, i) => troupe.get("counter", `c${i}`).read()));
    assert.deepEqual(
      values.map(({ value }) => Number(value)),
      counted,
    );
  });

  test("a watch survives its node", async () => {
    const cluster = await startCluster(3);
    const troupe = client(cluster);
    const rooms = Array.from({ length: 10 }, (_, i) => `room${i}`);
    const watches = await Promise.all(rooms.map((room) => troupe.watch(`chat:${room}`).begun()));
    for (const i of [0, 1, 2]) {
      await Promise.all(rooms.map((room) => troupe.get("chat", room).say({ name: "ann", text: String(i) })));
      for (const watch of watches) {
        // If the topic's owner is dead, the room as it is now comes first.
        for (let text = ""; text !== String(i);) {
          const { value } = await watch.next();
          text = (value!.event ?? value!.now?.lines?.at(-1))?.text;
        }
      }
      await cluster.kill(i);
      await cluster.start(i);
    }
  });
});

describe("keys", { skip: lacksNodes }, () => {
  const filesOf = (folder: string, name: string) => ({
    tlsCa: join(folder, "ca.pem"),
    tlsCert: join(folder, `${name}.pem`),
    tlsKey: join(folder, `${name}.key`),
  });
  const make = (folder: string, ...all: string[]) => all.forEach((words) => run(words, folder));
  const OPTIONS = "--cluster shop --tls-ca ca.pem --tls-cert n1.pem --tls-key n1.key";

  test("certificates and tokens", async () => {
    const folder = newFolder();
    make(folder, "cert ca --cluster shop", "cert node n1", "cert client alice", "token create --role write --for bob");
    appendFileSync(join(folder, "acl"), "bind read alice\n");
    const cluster = await startCluster(1, `${OPTIONS} --acl acl --tls-anonymous on`, folder);
    const alice = client(cluster, filesOf(folder, "alice")).get("counter", "a");
    assert.deepEqual(await alice.read(), { value: "0" });
    await assert.rejects(alice.incr({}), refused("PERMISSION_DENIED"));
    const tlsCa = join(folder, "ca.pem");
    const bob = client(cluster, { tlsCa, tokenFile: join(folder, "bob.token") }).get("counter", "a");
    assert.deepEqual(await bob.incr({}), { value: "1" });
    await assert.rejects(client(cluster, { tlsCa }).get("counter", "a").read(), refused("UNAUTHENTICATED"));
    const plain = client(cluster, { timeout: HANDSHAKE_MS }).get("counter", "a").read();
    await assert.rejects(plain, /the node requires TLS/);
  });

  test("who has other keys", async () => {
    const folder = newFolder();
    const other = join(folder, "other");
    mkdirSync(other);
    for (const place of [folder, other]) make(place, "cert ca --cluster shop", "cert node n1", "cert client alice");
    const cluster = await startCluster(1, OPTIONS, folder);
    const { tlsCa } = filesOf(folder, "alice");
    const cases = [
      [filesOf(other, "alice"), /the node's certificate is invalid/],
      [{ ...filesOf(other, "alice"), tlsCa }, /does not trust the CA of the client certificate/],
      [{ tlsCa }, /the node requires a certificate/],
      [{ ...filesOf(folder, "alice"), tlsKey: join(other, "alice.key") }, /the key does not belong to/],
    ] as const;
    const call = async (files: ClientOptions) =>
      client(cluster, { timeout: HANDSHAKE_MS, ...files }).call("counter/a", "read");
    await Promise.all(cases.map(([files, why]) => assert.rejects(call(files), why)));
  });

  test("a secret", async () => {
    const folder = newFolder();
    const write = (name: string, text: string) => {
      writeFileSync(join(folder, name), text, { mode: 0o600 });
      return join(folder, name);
    };
    const [secret, wrong] = [write("secret", "s".repeat(64)), write("wrong", "w".repeat(64))];
    const cluster = await startCluster(1, "--cluster-secret-file secret", folder);
    const counter = client(cluster, { clusterSecretFile: secret }).get("counter", "a");
    assert.deepEqual(await counter.incr({}), { value: "1" });
    const call = client(cluster, { clusterSecretFile: wrong, timeout: HANDSHAKE_MS }).get("counter", "a").read();
    await assert.rejects(call, (error) => error instanceof Unanswered && /no matching secret/.test(error.message));
  });
});
