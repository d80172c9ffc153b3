/** Where `prepare` puts the JavaScript for the package's TypeScript files. */
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";

export const PACKAGE = fileURLToPath(new URL("../..", import.meta.url));

/** Returns the path of the JavaScript for a module in src/, tests/ or examples/. */
export function compiled(source: URL): string {
  const path = fileURLToPath(source);
  if (!path.endsWith(".ts")) return path;
  const name = relative(PACKAGE, path).replace(/\.ts$/, ".js");
  return join(PACKAGE, name.startsWith("src/") ? name.replace("src/", "dist/") : `.compiled/${name}`);
}
