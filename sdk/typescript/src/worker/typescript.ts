/** Loads TypeScript with the package tsx if the project has it. Without tsx, Node.js strips the types itself. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { findFrom } from "./package.ts";

const TSCONFIG = "TSX_TSCONFIG_PATH";

/** Loads tsx if `path` finds that package. `entry` is the file that will be imported. */
export async function learnTypeScript(path: string, entry = path): Promise<void> {
  if (import.meta.url.endsWith(".ts")) return;
  const tsx = findFrom(path, "tsx");
  if (tsx === undefined || isBetterWithoutTsx(entry)) return;
  // tsx looks for tsconfig.json from the current folder, which need not be in the project.
  const config = TSCONFIG in process.env || existsSync("tsconfig.json") ? undefined : nearest(path, "tsconfig.json");
  if (config !== undefined) process.env[TSCONFIG] = config;
  await import(pathToFileURL(tsx).href); // as `node --import tsx` does
  if (config !== undefined) Reflect.deleteProperty(process.env, TSCONFIG);
}

/**
 * Returns whether a file is in a package without "type", and Node.js can load it alone. Node.js takes such a file for an ES
 * module, whereas tsx takes it for CommonJS, which breaks top-level await.
 */
function isBetterWithoutTsx(path: string): boolean {
  const manifest = nearest(path, "package.json");
  if (manifest !== undefined && /"type"\s*:\s*"(?:module|commonjs)"/.test(readFileSync(manifest, "utf8"))) return false;
  // All modules are parsed and linked before the first one runs, so none of the author's code runs here.
  const program = `import "data:text/javascript,process.exit(0)"; import ${JSON.stringify(pathToFileURL(path))}`;
  const env = { ...process.env, NODE_OPTIONS: "" }; // which could import troupe/register again
  return spawnSync(process.execPath, ["--input-type=module", "--eval", program], { env, stdio: "ignore" }).status === 0;
}

/** Returns the nearest file of that name in the folders above a path. */
export function nearest(path: string, name: string): string | undefined {
  const folder = dirname(path);
  if (folder === path) return undefined;
  return existsSync(join(folder, name)) ? join(folder, name) : nearest(folder, name);
}
