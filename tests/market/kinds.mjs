// Runs `npm test` of the market: the tests of its kinds in a World.
import { spawnSync } from "node:child_process";
import { run, test } from "../web/harness.mjs";
import { copyMarket, env } from "./project.mjs";

test("npm_test_passes", () => {
  const { status, stdout, stderr } = spawnSync("npm", ["test"], { cwd: copyMarket("market"), env, encoding: "utf8" });
  if (status !== 0 || !/pass [1-9]/.test(stdout)) throw new Error(stdout + stderr);
});

await run();
