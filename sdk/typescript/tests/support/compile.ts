/**
 * Compiles tests/ and examples/ into .compiled/, file by file and with source maps. `prepare` runs this script.
 *
 * Loading tsx costs each process about a second, which is more than most tests take. A compiled file imports the package
 * from dist/ instead of src/, and its `import.meta.url` is that of its source, so that relative paths stay valid.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { transform } from "esbuild";
import { compiled, PACKAGE } from "./compiled.ts";

/** A static import or export of a relative path, as esbuild prints it. */
const RELATIVE_IMPORT = /^(import |(?:import|export|\}).* from )"(\.\.?\/[^"]+)";$/gm;

/** Points imports at compiled files. Imports of missing files are kept: they are sample programs in strings. */
function redirectImports(code: string, source: URL): string {
  return code.replace(RELATIVE_IMPORT, (line: string, head: string, name: string) => {
    const target = new URL(name, source);
    return existsSync(target) ? `${head}"${pathToFileURL(compiled(target)).href}";` : line;
  });
}

async function compile(source: URL): Promise<void> {
  const { code } = await transform(readFileSync(source), {
    loader: "ts",
    target: "node26",
    keepNames: true,
    tsconfigRaw: readFileSync(join(PACKAGE, "tsconfig.json"), "utf8"),
    define: { "import.meta.url": JSON.stringify(source) },
    sourcefile: fileURLToPath(source),
    sourcemap: "inline",
    sourcesContent: false,
  });
  const output = compiled(source);
  mkdirSync(dirname(output), { recursive: true });
  writeFileSync(output, redirectImports(code, source));
}

function sourcesIn(folder: string): URL[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entry.name === "node_modules" ? [] : sourcesIn(path);
    return entry.isFile() && path.endsWith(".ts") ? [pathToFileURL(path)] : [];
  });
}

await Promise.all(["tests", "examples"].flatMap((folder) => sourcesIn(join(PACKAGE, folder))).map(compile));
