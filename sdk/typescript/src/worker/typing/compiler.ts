/** Runs the process that derives types (derive/main.ts). */
import { execFile, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { deserialize, serialize } from "node:v8";
import type { Job, Result } from "../../derive/types.ts";
import { Mistake } from "../faults.ts";
import { findFrom } from "../package.ts";

const TIMEOUT = 120_000;

/** The path of that process's program. */
export const DERIVER = findDeriver();

/** A bundle that includes `troupe/test` has no such file, and uses that of the installed package. */
function findDeriver(): string {
  const here = import.meta.url as string | undefined;
  const own = here && fileURLToPath(new URL(`../../derive/main${here.endsWith(".ts") ? ".ts" : ".js"}`, here));
  if (own && existsSync(own)) return own;
  const installed = findFrom(process.argv[1] ?? "package.json", "troupe");
  return join(dirname(installed ?? "node_modules/troupe/dist/index.js"), "derive", "main.js");
}

function processOptions(): { env: NodeJS.ProcessEnv; timeout: number; maxBuffer: number } {
  const env = { ...process.env, NODE_OPTIONS: "", NODE_V8_COVERAGE: "" }; // without the application's loaders and debugger
  // The compiler is written in Go and ends soon, so it need not collect garbage often.
  return { env: { GOGC: "800", ...env }, timeout: TIMEOUT, maxBuffer: Infinity };
}

/** Runs a job in the background. Yields `undefined` if the compiler fails, so that {@link runCompiler} reports it. */
export function startCompiler(job: Job): Promise<Result | undefined> {
  return new Promise((resolve) => {
    const { stdin } = execFile(
      process.execPath,
      [DERIVER],
      { ...processOptions(), encoding: "buffer" },
      (error, output) => resolve(error === null ? (deserialize(output) as Result) : undefined),
    );
    stdin?.on("error", () => {}).end(serialize(job));
  });
}

/** Returns the types of a job's files. Throws a Mistake if the compiler fails. */
export function runCompiler(job: Job): Result {
  const { status, stdout, stderr, error, signal } = spawnSync(process.execPath, [DERIVER], {
    ...processOptions(),
    input: serialize(job),
  });
  if (status === 0) return deserialize(stdout) as Result;
  const why = /^\w*Error\b.*/m.exec(String(stderr))?.[0] ?? error?.message ?? `it ended with ${signal ?? status}`;
  throw new Mistake(
    `cannot derive the checks for ${job.files.join(", ")}, because the TypeScript compiler of the package troupe has ` +
      `failed: ${why}. If the compiler is missing, run \`npm install\` on this platform, without --omit=optional`,
  );
}
