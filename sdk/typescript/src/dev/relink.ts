/**
 * Makes the project in the current directory depend on this copy of the package, for the Dockerfile of `troupe init-deploy`.
 *
 * The project's own references to Troupe lead to its author's machine, and npm fails on a lock file's link to a missing folder.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

type Lists = Partial<Record<string, Record<string, unknown>>>;

const PACKAGE = fileURLToPath(new URL("../..", import.meta.url));
const OURS = /^(node_modules\/)?troupe(-server-linux-\w+)?$/;

function edit(file: string, change: (lists: Lists) => void): void {
  if (!existsSync(file)) return;
  const lists = JSON.parse(readFileSync(file, "utf8").replace(/^\uFEFF/, "")) as Lists;
  change(lists);
  writeFileSync(file, JSON.stringify(lists, undefined, 2));
}

function withoutTroupe(list: Record<string, unknown> = {}, target?: string): Record<string, unknown> {
  return Object.fromEntries(Object.entries(list).filter(([name]) => !OURS.test(name) && name !== target));
}

edit("package.json", (lists) => {
  for (const name of ["devDependencies", "optionalDependencies"]) lists[name] = withoutTroupe(lists[name]);
  lists["dependencies"] = { ...withoutTroupe(lists["dependencies"]), troupe: `file:${PACKAGE}` };
});
edit("package-lock.json", (lists) => {
  const link = lists["packages"]?.["node_modules/troupe"] as { resolved?: string } | undefined;
  if (link) lists["packages"] = withoutTroupe(lists["packages"], link.resolved);
});
