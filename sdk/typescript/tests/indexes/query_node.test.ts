/** Both clients query a real node. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { Client, type Page } from "troupe";
import { Client as BrowserClient } from "troupe/browser";
import { DEADLINE_MS } from "../children.ts";
import { Cluster, freeAddress, lacksNodes, newFolder } from "../client_cluster.ts";
import { compiled } from "../support/compiled.ts";
import type { Kinds } from "./kinds.ts";

const pathOf = (file: string) => compiled(new URL(file, import.meta.url));
const titles = (page: Page | undefined) => page?.rows.map(({ value }) => value.loud).join("");

describe("queries", { skip: lacksNodes }, () => {
  let cluster: Cluster;
  let clients: (Client<Kinds> | BrowserClient<Kinds>)[];

  before(async () => {
    const [folder, http, options] = [newFolder(), await freeAddress(), { timeout: DEADLINE_MS }];
    const command = `"${process.execPath}" "${pathOf("../../dist/worker/main.js")}" "${pathOf("kinds.ts")}"`;
    writeFileSync(join(folder, "worker"), `#!/bin/sh\nexec ${command}\n`, { mode: 0o755 });
    cluster = await Cluster.start(1, `--worker ./worker --worker-wait 3m --http-listen ${http}`, folder);
    clients = [new Client(cluster.address, options), new BrowserClient(`http://${http}`, options)];
  });
  after(async () => {
    for (const client of clients) await client.close();
    await cluster.stop();
  });

  for (const [i, name] of ["Node.js", "a browser"].entries()) {
    test(`pages and live pages in ${name}`, async () => {
      const troupe = clients[i] as Client<Kinds>;
      const eq = `${i}/../a b+c&limit=1?:#%,'ü`.padEnd(254, "x"); // 255 bytes
      const options = { eq, from: [new Date(1), "&"] as const, signal: AbortSignal.timeout(DEADLINE_MS) };
      const put = (title: string, at: number) =>
        troupe.get("show", `${i}${title}`).set({ city: eq, title, starts: new Date(at) });
      await Promise.all([put("a", 0), put("b", 1), put("c", 2)]);
      const pages = troupe.watchQuery("show", "byCity", options);
      assert.equal(titles((await pages.next()).value), "BC");
      await put("a", 3);
      const { rows, next } = await troupe.query("show", "byCity", { ...options, limit: 1, reverse: true });
      assert.deepEqual(rows, [{ id: `${i}a`, value: { starts: new Date(3), loud: "A" } }]);
      assert.equal(titles(await troupe.query("show", "byCity", { ...options, reverse: true, after: next })), "CB");
      assert.equal(titles((await pages.next()).value), "BCA");

      const withoutGroup = { ...options, eq: undefined as never };
      await assert.rejects(troupe.query("show", "byCity", withoutGroup), { status: "INVALID_ARGUMENT" });
      await assert.rejects(troupe.watchQuery("show", "byCity", withoutGroup).next(), { status: "INVALID_ARGUMENT" });
      await troupe.get("show", `${i}b`).erase();
      assert.equal(titles((await pages.next()).value), "CA");
      pages.close();
      assert.ok((await pages.next()).done);
    });
  }
});
