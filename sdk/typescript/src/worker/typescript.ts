/**
 * Loads TypeScript with the package tsx if the project has it, so that a project behaves the same on every Node.js.
 * Without tsx, Node.js 22.18 and later strip the types themselves.
 */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import nodeModule from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { Mistake } from "./faults.ts";
import { findFrom } from "./package.ts";
import { short } from "./places.ts";

const TSCONFIG = "TSX_TSCONFIG_PATH";

/** Returns whether this Node.js runs TypeScript by itself. */
export function runsTypeScript(): boolean {
  return Boolean((process.features as { typescript?: unknown }).typescript);
}

/**
 * Lets this program import TypeScript. The packages that `path` finds count; `entry` is the file that will be imported.
 * Throws a Mistake.
 */
export async function learnTypeScript(path: string, entry = path): Promise<void> {
  if (import.meta.url.endsWith(".ts")) return;
  if (runsTypeScript() && (findFrom(path, "tsx") === undefined || isBetterWithoutTsx(entry))) return;
  const tsx = tsxOf(path);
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
function nearest(path: string, name: string): string | undefined {
  const folder = dirname(path);
  if (folder === path) return undefined;
  return existsSync(join(folder, name)) ? join(folder, name) : nearest(folder, name);
}

/** Returns the path of the package tsx. */
function tsxOf(path: string): string {
  const tsx = findFrom(path, "tsx");
  if (tsx !== undefined) return tsx;
  throw new Mistake(
    `${short(path)}: Node.js ${process.versions.node} cannot run TypeScript natively: run npm install --save-dev ` +
      "tsx, or use Node.js 22.18 or later",
  );
}

type Strip = (text: string, file: string) => string | Promise<string>;

/** Returns what takes the types out of a module's text. `path` is as above. */
export async function stripper(path: string): Promise<Strip> {
  const own = (nodeModule as { stripTypeScriptTypes?: (text: string) => string }).stripTypeScriptTypes;
  if (own !== undefined) return (text, file) => attempt(file, () => own(text));
  const esbuild = findFrom(tsxOf(path), "esbuild")!; // tsx is made of it
  const { transform } = (await import(pathToFileURL(esbuild).href)).default;
  const options = {
    loader: "ts",
    sourcemap: "inline",
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    logLevel: "silent",
  };
  return (text, sourcefile) =>
    attempt(sourcefile, async () => (await transform(text, { ...options, sourcefile })).code);
}

/** Turns what a compiler throws into a Mistake. */
async function attempt(file: string, strip: () => string | Promise<string>): Promise<string> {
  try {
    return await strip();
  } catch (error) {
    const text = (error as Error).message.replace(/^Transform failed.*:\n/, "");
    throw new Mistake(text.includes(file) ? text : `${file}: ${text}`);
  }
}
