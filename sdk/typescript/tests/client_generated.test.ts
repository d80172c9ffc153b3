/** The types that `troupe types --typescript` writes of kinds in C and in Python, before the compiler. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Client } from "../src/client/index.ts";
import { Cluster, lacksNodes, newFolder, troupe } from "./client_cluster.ts";

const PACKAGE = fileURLToPath(new URL("..", import.meta.url));
const PYTHON = join(PACKAGE, "../python/src");
const TSC = join(dirname(createRequire(join(PACKAGE, "package.json")).resolve("typescript/package.json")), "bin/tsc");

const APP = `
from dataclasses import dataclass
from troupe import Entity, Index, durable, read

@dataclass
class Offer:
    price: float
    note: str | None

class Auction(Entity, indexes={"by_city": Index(by="city", fields=["offers"]), "every": Index()}):
    city: str
    offers: dict[str, Offer]

    @durable
    def make_offer(self, guest: str, price: float, note: str | None = None) -> int:
        """Offer a price.

        The last one of each guest counts. */ not_a_comment(); /*
        """
        self.offers[guest] = Offer(price, note)
        return len(self.offers)

    @read
    def all(self) -> dict[str, Offer]:
        return self.offers

    @durable
    def end(self) -> None: ...
`;

const USE = `
import type { Client } from ${JSON.stringify(join(PACKAGE, "src/client/index.ts"))};
import type { Kinds } from "./kinds.ts";

export async function use(troupe: Client<Kinds>): Promise<void> {
  const auction = troupe.get("auction", "1");
  const count: number = await auction.makeOffer({ guest: "ann", price: 7.5 });
  const offers = await auction.all();
  const note: string | null | undefined = offers["ann"]?.note;
  const nothing: void = await auction.end();
  // @ts-expect-error: a price is missing
  await auction.makeOffer({ guest: "ann" });
  // @ts-expect-error: a price is no text
  await auction.makeOffer({ guest: "ann", price: "7" });

  const { rows } = await troupe.query("auction", "byCity", { eq: "rome" });
  const price: number | undefined = rows[0]?.value.offers["ann"]?.price;
  await troupe.query("auction", "every");
  // @ts-expect-error: the index does not have this field
  console.log(price, rows[0]?.value.city);
  // @ts-expect-error: the group is missing
  await troupe.query("auction", "byCity");
  // @ts-expect-error: there is no such index
  await troupe.query("auction", "byTown", { eq: "rome" });

  const { slots } = await troupe.get("venue", "42").slots({});
  const slot: string | undefined = slots[0]?.slot;
  await troupe.get("venue", "42").book({ slot: "2030-12-31T20:00Z", user: "7" });
  // @ts-expect-error: venues have no such method
  await troupe.get("venue", "42").makeOffer({});
  // @ts-expect-error: there is no such kind
  troupe.get("venu", "42");
  console.log(count, note, nothing, slot);
}
`;

test(
  "types of kinds in C and in Python",
  { skip: lacksNodes || (!existsSync(PYTHON) && "there is no Python package") },
  async () => {
    const folder = newFolder();
    const write = (name: string, text: string, mode = 0o644) => writeFileSync(join(folder, name), text, { mode });
    write("app.py", APP);
    write("worker", `#!/bin/sh\nPYTHONPATH='${PYTHON}' exec python3 -m troupe app.py\n`, 0o755);
    const cluster = await Cluster.start(1, "--kinds gigbook.so --worker ./worker", folder);
    try {
      const types = () => troupe(`--node ${cluster.address} types --typescript`, folder);
      troupe(`--node ${cluster.address} types --typescript --output kinds.ts`, folder);
      const text = readFileSync(join(folder, "kinds.ts"), "utf8");
      assert.equal(types(), text);
      assert.match(
        text,
        /\n {4}\/\*\*\n {5}\* Offer a price\.\n {5}\*\n {5}\* The last one .* \*\\\/ not_a_comment\(\); \/\*\n {5}\*\/\n/,
      );
      assert.match(
        text,
        /\n {4}makeOffer\(request: { guest: string; price: number; note\?: string \| null }\): number;\n/,
      );

      write("use.ts", USE);
      write("package.json", '{ "type": "module" }');
      const options = readFileSync(join(PACKAGE, "tsconfig.json"), "utf8");
      const { compilerOptions } = JSON.parse(options);
      const typeRoots = [join(PACKAGE, "node_modules/@types")];
      Object.assign(compilerOptions, {
        typeRoots,
        allowImportingTsExtensions: true,
        rewriteRelativeImportExtensions: false,
      });
      write("tsconfig.json", JSON.stringify({ compilerOptions, include: ["*.ts"] }));
      const findings = await promisify(execFile)(process.execPath, [TSC, "-p", folder]).then(
        () => "",
        (error: unknown) => (error as { stdout: string }).stdout,
      );
      assert.equal(findings, "");

      await using client = new Client(cluster.address);
      assert.equal(await client.get("auction", "1").makeOffer({ guest: "ann", price: 7.5 }), 1);
      assert.deepEqual(await client.get("auction", "1").all(), { ann: { price: 7.5, note: null } });
    } finally {
      await cluster.stop();
    }
  },
);

test("the manual shows what is written of a counter", { skip: lacksNodes }, async () => {
  const manual = readFileSync(join(PACKAGE, "../../docs/reference/values.md"), "utf8");
  const shown = /^```ts kinds\.ts\n(.*?)^```$/ms.exec(manual)?.[1];
  const cluster = await Cluster.start(1, "--kinds counter.so");
  try {
    assert.equal(troupe(`--node ${cluster.address} types --typescript`, cluster.folder), shown);
  } finally {
    await cluster.stop();
  }
});
