/**
 * Finds the classes that a module exports, and checks their names against the names of the exports, which bundlers keep.
 *
 * A class that a bundler has renamed is refused. Taking the export's name would be wrong in two cases that a worker cannot
 * see: an earlier release has stored data under the changed name, or the source says `export { Cart as Basket }`.
 */
import { realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { className, hasKeptName, hasOwnKind, hasShortNames, NAME, snake } from "../names.ts";
import type { EntityClass } from "./entity.ts";
import { Mistake } from "./faults.ts";

const { cache } = createRequire(import.meta.url);

/** Returns a module's exports with their names. Of a CommonJS module, `import` alone finds only some. */
export function exportsOf(module: Record<string, unknown>, path: string): [string, unknown][] {
  const inner = module["default"];
  const isObject = typeof inner === "object" && inner !== null;
  const isCommonJs = isObject && ("__esModule" in inner || cache[realpathSync(path)]?.exports === inner);
  return Object.entries(isCommonJs ? inner : module).map(([name, value]) => [
    name === "module.exports" ? "default" : name,
    value,
  ]);
}

/** Confirms the name of a class by the names of its exports. Throws a Mistake if a build tool has renamed the class. */
export function settleName(cls: EntityClass, exportNames: readonly string[]): void {
  if (hasOwnKind(cls)) return;
  const kind = snake(className(cls));
  const names = exportNames.filter((name) => name !== "default");
  if (names.some((name) => snake(name) === kind)) {
    // Without a `static kind`, kindName could take a short name for a minifier's.
    if (hasShortNames(cls)) Reflect.defineProperty(cls, "kind", { value: kind, configurable: true, writable: true });
  } else if (looksRenamed(cls, names)) {
    throw new Mistake(adviceFor(cls, names[0], kind), cls);
  }
}

/** Returns whether a class that is not exported under its own name seems to have that name from a build tool. */
function looksRenamed(cls: EntityClass, exportNames: readonly string[]): boolean {
  if (hasKeptName(cls)) return false;
  if (hasShortNames(cls)) return true;
  const name = className(cls);
  const stem = name.replace(/^.*_(?=\D)|_?\d+$/g, ""); // of Cart2, app_Cart, app_default and default_1
  if (stem === name) return false;
  const isDeclared = Function.prototype.toString.call(cls).startsWith(`class ${name} `);
  return !isDeclared || stem === "default" || exportNames.includes(stem);
}

function adviceFor(cls: EntityClass, exportName: string | undefined, kind: string): string {
  const wanted = exportName === undefined ? "…" : snake(exportName);
  const stored = NAME.test(kind)
    ? ` If an earlier build has stored data as the kind "${kind}", write \`static override kind = "${kind}"\` instead, to keep it.`
    : "";
  return (
    `the class exported as ${exportName ?? "default"} is named "${cls.name}", probably by a bundler or minifier. ` +
    `The next build could rename the kind and lose its data. Write \`static override kind = "${wanted}"\` in the class.${stored}`
  );
}
