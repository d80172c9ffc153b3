// Tests of what computes only, in Node.js: npm test
import { build } from "esbuild";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const out = await mkdtemp(join(tmpdir(), "troupe-dashboard-"));
try {
  const outfile = join(out, "parts.mjs");
  await build({
    entryPoints: [fileURLToPath(new URL("parts.ts", import.meta.url))],
    outfile,
    bundle: true,
    platform: "node",
    format: "esm",
    logLevel: "warning",
  });
  await import(outfile);
} finally {
  await rm(out, { recursive: true });
}
