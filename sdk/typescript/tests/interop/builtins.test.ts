/** A named import that a runtime lacks is a SyntaxError, which keeps the whole package from loading there. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

/** The exports that Deno and Bun also have. Run the test `typescript_deno_bun` before you add a name. */
const PORTABLE: Record<string, string[]> = {
  "node:async_hooks": ["AsyncLocalStorage", "AsyncResource"],
  "node:crypto": ["X509Certificate", "createHash", "createHmac", "createPrivateKey", "randomBytes"],
  "node:fs": ["readFileSync", "statSync"],
  "node:inspector": ["Session"],
  "node:module": ["findSourceMap"],
  "node:net": ["connect", "isIPv6"],
  "node:path": ["relative", "resolve"],
  "node:tls": ["TLSSocket", "connect", "createSecureContext"],
  "node:url": ["fileURLToPath"],
  "node:util": ["format", "inspect", "isDeepStrictEqual"],
};

test("the package imports only what Deno and Bun have", async () => {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL("../../src/index.ts", import.meta.url))],
    bundle: true,
    format: "esm",
    platform: "node",
    ignoreAnnotations: true,
    treeShaking: false,
    write: false,
  });
  const imports = [...outputFiles[0]!.text.matchAll(/^import (?:\w+, )?\{([^}]*)\} from "(.*)";$/gm)];
  assert.ok(imports.length > 0);
  for (const [, names, module] of imports) {
    for (const name of names!.split(",").map((item) => item.trim().split(" ")[0]!))
      assert.ok(PORTABLE[module!]?.includes(name), `${name} of ${module} is not known to exist in Deno and Bun`);
  }
});
