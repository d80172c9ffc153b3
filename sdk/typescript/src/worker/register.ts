/** `node --import troupe/register --test *.test.ts`: loads TypeScript as a worker does, with tsx if installed. */
import { join } from "node:path";
import "../test/entry.ts"; // for CommonJS files and bundles, which take the package from shared.ts
import { learnTypeScript } from "./typescript.ts";

try {
  await learnTypeScript(join(process.cwd(), "package.json"), process.argv[1]);
} catch (error) {
  process.stderr.write(`troupe: ${(error as Error).message}\n`);
  process.exit(1);
}
