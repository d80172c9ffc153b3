/**
 * Which copy of this package runs an author's file: the one that the file imports, as classes of another would be strangers
 * to it. A file that finds none gets this one, so that `troupe dev app.ts` works before anything is installed.
 */
import { createRequire, registerHooks } from "node:module";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const own = new URL(`../index${import.meta.url.endsWith(".ts") ? ".ts" : ".js"}`, import.meta.url);

/** Returns the path of a package that a file finds, or `undefined`. */
export function findFrom(file: string, name: string): string | undefined {
  try {
    return createRequire(resolve(file)).resolve(name);
  } catch {
    return undefined;
  }
}

/** Returns the worker's program of the package that a file imports, if that is another copy. */
export function otherWorker(file: string): string | undefined {
  const found = findFrom(file, "troupe");
  if (found === undefined) offerOwn();
  return found === undefined || dirname(found) === dirname(fileURLToPath(own))
    ? undefined
    : pathToFileURL(join(dirname(found), "worker", "main.js")).href;
}

/** Has `import` and `require` find this package wherever there is none. */
function offerOwn(): void {
  const places: Record<string, string> = { troupe: own.href, "troupe/test": new URL("./test/index.js", own).href };
  registerHooks({
    resolve(name, context, next) {
      if (!Object.hasOwn(places, name)) return next(name, context);
      const isRequired = context.conditions.includes("require") && name === "troupe";
      return { url: isRequired ? new URL("./entry.cjs", own).href : places[name]!, shortCircuit: true };
    },
  });
}
