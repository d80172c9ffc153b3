// Runs `npm test` of the market: the tests of its kinds in a World. Also checks the guide that quotes it.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { run, test } from "../web/harness.mjs";
import { copyMarket, env } from "./project.mjs";

test("npm_test_passes", () => {
  const { status, stdout, stderr } = spawnSync("npm", ["test"], { cwd: copyMarket("market"), env, encoding: "utf8" });
  if (status !== 0 || !/pass [1-9]/.test(stdout)) throw new Error(stdout + stderr);
});

test("the_guide_quotes_the_market", () => {
  const read = (file) => fs.readFileSync(new URL(`../../${file}`, import.meta.url), "utf8").replace(/^ +/gm, "");
  const quotes = [...read("docs/guides/multi-tenant.md").matchAll(/^```\w+ ?(\S*)\n(.*?)^```$/gms)];
  assert.ok(quotes.length > 0);
  for (const [, file, quote] of quotes) assert.ok(file && read(file).includes(quote), `not in "${file}":\n${quote}`);
});

await run();
