/** Addresses, names, requests and files, as people type them. A bad one is named, and nothing sent. */
import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { parseAddresses, textOf } from "../src/client/address.ts";
import { Client, type ClientOptions } from "../src/client/index.ts";
import { Keys } from "../src/client/keys.ts";

/** Below a file there is nothing, so nothing could be sent. */
const NOWHERE = "ipc:///dev/null/socket";

describe("addresses", () => {
  test("as people write them", () => {
    for (const [text, meant] of [
      ["n1", "n1:7700"],
      ["n1:7701, n2 ,", "n1:7701,n2:7700"],
      [" tcp://n1:1 ", "n1:1"],
      ["[::1]", "[::1]:7700"],
      ["[fe80::1%eth0]:7701", "[fe80::1%eth0]:7701"],
      ["10.0.0.1", "10.0.0.1:7700"],
      ["ipc:///run/troupe.sock", "ipc:///run/troupe.sock"],
    ] as const)
      assert.equal(parseAddresses(text).map(textOf).join(), meant);
  });

  test("a bad one is named", () => {
    for (const [text, why] of [
      ["", /no address given/],
      [" , ", /no address given/],
      ["n1,n2:", /"n2:": the port must be a number/],
      ["n1:0", /the port must be a number from 1 to 65535/],
      ["n1:65536", /the port must be a number/],
      ["n1:٣", /the port must be a number/],
      ["7700", /"7700": the host is missing/],
      [":7700", /the host is missing/],
      ["::1", /an IPv6 address must be in brackets/],
      ["[::1", /a "\]" is missing/],
      ["[::1]7700", /only ":port" may follow/],
      ["[n1]:7700", /not an IPv6 address/],
      ["http://n1", /only tcp and ipc are supported/],
      ["tls://n1", /enable TLS with options/],
      ["n1 n2", /a host may contain only letters/],
      ["ipc://", /the path is missing/],
      [`ipc:///${"x".repeat(107)}`, /limit of 107 bytes/],
      [Array(65).fill("n1").join(), /more than 64 addresses/],
    ] as const)
      assert.throws(() => parseAddresses(text), why, text);
  });

  test("the environment tells what is not given", () => {
    const { env } = process;
    const shown = (...given: ConstructorParameters<typeof Client>) => String(new Client(...given));
    try {
      process.env = { TROUPE_NODE: "n1,n2" };
      assert.equal(shown(), "Client(n1:7700,n2:7700)");
      assert.equal(shown("n3"), "Client(n3:7700)");
      process.env = {};
      assert.equal(shown(), "Client(127.0.0.1:7700)");
      process.env = { TROUPE_TOKEN_FILE: "/nowhere" };
      assert.throws(() => shown(), /\/nowhere: no such file/);
      assert.equal(shown("n1", { tokenFile: "" }), "Client(n1:7700)");
    } finally {
      process.env = env;
    }
  });
});

test("a bad name or time is named", async () => {
  const troupe = new Client(NOWHERE);
  for (const [entity, method, why] of [
    ["venue", "b", /expected kind\/id, such as venue\/42/],
    ["Venue/1", "b", /a kind must be 1 to 63 characters from a-z/],
    ["/1", "b", /a kind must be/],
    ["$/1", "b", /a kind must be/],
    ["venue/", "b", /an id must be 1 to 255 bytes of UTF-8/],
    [`venue/${"ü".repeat(128)}`, "b", /an id must be 1 to 255 bytes/],
    ["venue/\ud800", "b", /an id must be 1 to 255 bytes of UTF-8/],
    ["venue/1", "", /not a valid method name/],
    ["venue/1", "a b", /not a valid method name/],
  ] as const)
    await assert.rejects(troupe.call(entity, method), why);
  assert.throws(() => troupe.watch(""), /a topic must be 1 to 255 bytes/);
  for (const timeout of [0, -1, 3_600_001, NaN])
    await assert.rejects(troupe.call("a/1", "b", {}, { timeout }), /a timeout must be above 0/);
});

test("what cannot be sent is named with its place", async () => {
  for (const [value, why] of [
    [{ a: NaN }, /the request.a is NaN/],
    [{ a: [1, undefined] }, /the request.a.1 is undefined/],
    [{ a: () => 1 }, /the request.a is a function/],
    [{ a: Promise.resolve(1) }, /the request.a is a Promise: an `await` is missing/],
    [{ a: new Uint16Array(2) }, /the request.a is an instance of Uint16Array/],
    [{ a: "half \ud800" }, /the request.a contains an unpaired surrogate/],
  ] as const)
    await assert.rejects(new Client(NOWHERE).call("hall/1", "book", value), why);
});

const folder = mkdtempSync(join(tmpdir(), "troupe-"));
after(() => rmSync(folder, { recursive: true }));

function write(name: string, text: string, mode = 0o600): string {
  writeFileSync(join(folder, name), text);
  chmodSync(join(folder, name), mode);
  return join(folder, name);
}

test("files as editors save them", () => {
  const word = "a".repeat(40);
  const files = { ca: "", certificate: "", key: "", secret: "", token: "" };
  const shown = (text: string) => new Keys({ ...files, secret: write("secret", text) }).tls?.pskCallback?.(null);
  for (const text of [`\ufeff${word}\r\n`, `\xa0${word}\xa0for alice`, `${word}\u200b\rmore`])
    assert.equal(new Keys({ ...files, token: write("token", text) }).token, word);
  for (const text of [`\ufeff${word}\n`, `\ufeff# ours\r${word}\r`, `  # ${word}\n\xa0\n${word} \r\n`])
    assert.deepEqual(shown(text), shown(word));
});

test("the secret can be in a variable, and a file takes precedence", (t) => {
  const { env } = process;
  t.after(() => void (process.env = env));
  process.env = { TROUPE_SECRET: '"abc"\r\n', TROUPE_CLUSTER_SECRET_FILE: "" };
  assert.throws(() => new Client("n1"), /TROUPE_SECRET: line 1 has 3 characters/);
  process.env["TROUPE_CLUSTER_SECRET_FILE"] = write("text", "hello\n");
  assert.throws(() => new Client("n1"), /text: line 1 has 5 characters/);
});

test("a bad file is named", () => {
  const text = write("text", "hello\n");
  const none = join(folder, "none");
  const cases: [ClientOptions, RegExp][] = [
    [{ tokenFile: none }, /none: no such file/],
    [{ tokenFile: text }, /text: invalid token on line 1/],
    [{ tokenFile: write("open", "a".repeat(40), 0o644) }, /the file is world-readable/],
    [{ tokenFile: write("quoted", `"${"a".repeat(40)}"`) }, /without quotes/],
    [{ tokenFile: write("wide", "a\0".repeat(40)) }, /UTF-16; save it as UTF-8/],
    [{ tlsCa: text }, /text: no valid CA certificate found/],
    [{ tlsCa: none }, /none: no such file/],
    [{ tlsCert: text }, /must be set together/],
    [{ tlsCert: text, tlsKey: text }, /tlsCa is missing/],
    [{ clusterSecretFile: text }, /text: line 1 has 5 characters, but a secret needs 32/],
    [{ clusterSecretFile: write("empty", "#\n") }, /no secret found/],
  ];
  for (const [files, why] of cases) assert.throws(() => new Client("n1", files), why);
});
