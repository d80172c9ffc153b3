/** Loads authors' files, and finds the kinds and tasks in them. */
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import * as main from "../index.ts";
import { isMiddleware, type Layers, layersOf } from "../middleware/api.ts";
import { shared } from "../shared.ts";
import { nameTasks, type Tasks } from "../tasks/naming.ts";
import { isTask } from "../tasks/task.ts";
import { registeredProvider } from "../tracing/api.ts";
import { importers, installedApi } from "../tracing/installed.ts";
import { commentsOf } from "./comments.ts";
import { exportsOf, settleName } from "./exports.ts";
import { Mistake, whole } from "./faults.ts";
import { hintFor, placeOfSyntax } from "./hints.ts";
import type { Kind } from "./kind.ts";
import { FOREIGN, isForeign, isKind, kindOf } from "./kinds.ts";
import { loadedScripts } from "./scripts.ts";
import { learnTypeScript } from "./typescript.ts";
import { type Export, prefetchTypes } from "./typing/lookup.ts";
import { isTypeScript } from "./typing/origins.ts";
import { applyTypes } from "./typing/typing.ts";

/** The kinds and tasks of a program, by name, and its middleware. */
export interface Application {
  kinds: Map<string, Kind>;
  tasks: Tasks;
  layers: Layers;
}

/** Returns what the files export. Throws a Mistake. */
export async function load(files: readonly string[]): Promise<Application> {
  const kinds = new Map<string, Kind>();
  const all: [string, unknown][] = [];
  const exports = new Map<unknown, Export>();
  const prefetch = prefetchTypes(files);
  shared.main = main;
  importers.push(...files.map((file) => resolve(file)));
  for (const file of files) {
    const exported = exportsOf(await importFile(file), file);
    all.push(...exported);
    for (const [name, value] of exported) exports.set(value, { file, name });
    const values = exported.map(([, value]) => value);
    const found = values.filter(isKind);
    const source = isTypeScript(file) ? "" : readFileSync(file, "utf8");
    if (found.length === 0) {
      if (values.some(isForeign)) throw new Mistake(`${file}: ${FOREIGN}`);
      if (values.some(isTask) || values.some(isMiddleware)) continue;
      throw new Mistake(
        `${file}: no Entity subclass is exported; expected, for example, \`export class Counter extends Entity\``,
      );
    }
    for (const cls of found) {
      const exportNames = exported.filter(([, value]) => value === cls).map(([name]) => name);
      settleName(cls, exportNames);
      const kind = kindOf(cls);
      const other = kinds.get(kind.name) ?? kind;
      if (other !== kind)
        throw kind.mistake(
          `has the same kind name as another class, ${kind.name}: set \`static override kind = "…"\` in one of ` +
            "them",
        );
      kinds.set(kind.name, kind);
      const comments = commentsOf(source, kind.cls.name);
      if (comments.size > 0) kind.comments = comments; // else another file defines it
    }
  }
  const application = { kinds, tasks: nameTasks(all), layers: layersOf(all.map(([, value]) => value)) };
  if (kinds.size + application.tasks.size === 0)
    throw new Mistake(`${files.join(" ")}: only middleware is exported; add a file with kinds or tasks`);
  loadedScripts(true); // a warning may have listed them before the last file was loaded
  await prefetch;
  applyTypes(kinds.values(), application.tasks.values(), exports);
  return application;
}

/** Returns warnings about middleware and tracing that the application has set up in vain. */
export function* setupWarnings(layers: Layers): Iterable<string> {
  if (layers.length < (shared.layers?.size ?? 0))
    yield "some middleware does not run, because none of the worker's files exports it";
  if (registeredProvider() !== undefined && installedApi() === undefined)
    yield "calls get no spans, because @opentelemetry/api cannot be imported; pass it to `traceWith`";
}

async function importFile(file: string): Promise<Record<string, unknown>> {
  const path = resolve(file);
  if (!existsSync(path)) throw new Mistake(`${file}: no such file`);
  if (isTypeScript(file)) await learnTypeScript(path);
  try {
    return (await import(pathToFileURL(path).href)) as Record<string, unknown>;
  } catch (thrown) {
    if (thrown instanceof Mistake) throw thrown;
    const text = whole(thrown).replace(/\n\s+at .*\/node_modules\/.*/g, ""); // frames of tsx say nothing about the file
    const place = text.startsWith("SyntaxError") ? placeOfSyntax(pathToFileURL(path).href) : "";
    throw new Mistake(`${file}: ${place}${text}${hintFor(text)}`);
  }
}
