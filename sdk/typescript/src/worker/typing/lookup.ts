/** Finds the derived types of classes and tasks: in the cache, or else with one run of the compiler for all of them. */
import { existsSync, realpathSync } from "node:fs";
import type { FileTypes, Job, Position, Result, Types } from "../../derive/types.ts";
import { siteOf, type TaskDefinition } from "../../tasks/task.ts";
import { Mistake } from "../faults.ts";
import { loadedScripts, locate, scriptOf } from "../scripts.ts";
import { nearest } from "../typescript.ts";
import { type Derived, dropCache, readCache, writeBuildCache, writeCache } from "./cache.ts";
import { runCompiler, startCompiler } from "./compiler.ts";
import { isTypeScript, type Origin, originAt, originOfModule, originsOf, readScript } from "./origins.ts";

export type Subject = Function | TaskDefinition;

/** The file and the name under which a worker has found a class or a task. */
export interface Export {
  file: string;
  name: string;
}

/** Derived types. Those of compiled code may lack parts, since a deployment need not have all sources and packages. */
export interface Found {
  types: Types;
  origin: Origin;
}

const loaded = new Map<string, FileTypes>();
const sources = new Set<string>();

function keyOf({ file, built }: Origin): string {
  return `${file}\n${built ?? ""}`;
}

/**
 * Returns the types of those subjects that come from TypeScript. Throws a Mistake if the compiler fails.
 *
 * An export has the exact type, even if a generic function has made the class. Anything else is found by its position.
 */
export function findTypes(subjects: ReadonlyMap<Subject, Export | undefined>): Map<Subject, Found> {
  const found = new Map<Subject, Found>();
  const search = (originOf: (subject: Subject) => Origin | undefined, pick: Picker): void => {
    const origins = [...subjects.keys()].flatMap((subject) => {
      const origin = found.has(subject) ? undefined : originOf(subject);
      return origin === undefined ? [] : [[subject, origin] as const];
    });
    load(origins.map(([, origin]) => origin));
    for (const [subject, origin] of origins) {
      const file = loaded.get(keyOf(origin));
      const types = file && pick(file, subject, origin);
      if (types?.is === (typeof subject === "function" ? "class" : "task")) found.set(subject, { types, origin });
    }
  };
  const files = new Set([...subjects.values()].flatMap((exported) => exported?.file ?? []));
  const modules = new Map([...files].map((file) => [file, originOfEntry(realpathSync(file))]));
  search(
    (subject) => modules.get(subjects.get(subject)?.file ?? ""),
    ({ exports }, subject) => exports.get(subjects.get(subject)!.name),
  );
  search(originOfSubject, declaredTypes);
  for (const [file, module] of modules) if (module === undefined) keepBundle(file, subjects, found);
  return found;
}

/** Caches the types of a bundle's exports, so that the next start need not decode the source map. */
function keepBundle(
  file: string,
  subjects: ReadonlyMap<Subject, Export | undefined>,
  found: ReadonlyMap<Subject, Found>,
): void {
  const path = realpathSync(file);
  const own = [...found].filter(
    ([subject, { origin }]) => subjects.get(subject)?.file === file && origin.built === path,
  );
  const exports = new Map(own.map(([subject, { types }]) => [subjects.get(subject)!.name, types]));
  if (exports.size > 0) writeBuildCache({ file: path, built: path }, { exports, declarations: [] });
}

/** Returns the TypeScript files on which the checks depend. Those that only declare types are never loaded. */
export function typeSources(): string[] {
  return [...sources];
}

/** Has the next search derive a file's types again. */
export function forgetTypes(origin: Origin): void {
  loaded.delete(keyOf(origin));
  dropCache(origin);
}

/** Derives the types of a worker's TypeScript files while it loads them. */
export async function prefetchTypes(files: readonly string[]): Promise<void> {
  const origins = files
    .filter((file) => isTypeScript(file) && existsSync(file))
    .map((file) => ({ file: realpathSync(file) }));
  for (const [job, missing] of loadCached(origins)) {
    const result = await startCompiler(job);
    if (result !== undefined) keep(missing, result);
  }
}

/** Fills the cache for a worker's files, without running them. */
export function prepareTypes(files: readonly string[]): void {
  const missing = files.find((file) => !existsSync(file));
  if (missing !== undefined) throw new Mistake(`${missing}: no such file`);
  const paths = files.map((file) => realpathSync(file));
  load(paths.flatMap((path) => (isTypeScript(path) ? [{ file: path }] : originsOf(readScript(path)))));
}

type Picker = (file: FileTypes, subject: Subject, origin: Origin) => Types | undefined;

function originOfEntry(path: string): Origin | undefined {
  if (isTypeScript(path)) return { file: path };
  const bundle = { file: path, built: path };
  const cached = readCache(bundle);
  if (cached !== undefined) {
    remember(bundle, cached);
    return bundle;
  }
  return originOfModule([...loadedScripts().values()].find((script) => script.path === path) ?? readScript(path));
}

function originOfSubject(subject: Subject): Origin | undefined {
  const location = typeof subject === "function" ? locate(subject) : siteOf(subject);
  const script = location && scriptOf(location.scriptId);
  return script && originAt(script, [location.lineNumber, location.columnNumber ?? 0]);
}

/** Prefers the innermost declaration at the position. A loader may shift positions, so a class's name counts too. */
function declaredTypes(
  { declarations, exports }: FileTypes,
  subject: Subject,
  { position }: Origin,
): Types | undefined {
  const alike = declarations.filter(({ types }) => types.is === (typeof subject === "function" ? "class" : "task"));
  const name = subject.name ?? "";
  const names = [name, name.replace(/^_|\$?\d+$/g, "")]; // bundlers make _Cart, Cart2 and Cart$1
  const named = names.map((each) => alike.filter((it) => it.name === each && each !== "")).find(({ length }) => length);
  const isHere = ({ start, end }: (typeof alike)[number]) =>
    position !== undefined && !isBefore(position, start) && isBefore(position, end);
  const declaration =
    named?.filter(isHere).at(-1) ?? alike.filter(isHere).at(-1) ?? (named?.length === 1 ? named[0] : undefined);
  return declaration?.types ?? exports.get(name);
}

function isBefore([line, column]: Position, [otherLine, otherColumn]: Position): boolean {
  return line < otherLine || (line === otherLine && column < otherColumn);
}

/** Puts the types of files into `loaded`. */
function load(origins: readonly Origin[]): void {
  for (const [job, missing] of loadCached(origins)) keep(missing, runCompiler(job));
}

/** Loads the types that are cached. Returns the jobs for the others, one for each tsconfig.json. */
function loadCached(origins: readonly Origin[]): [Job, Origin[]][] {
  const groups = new Map<string | undefined, Origin[]>();
  for (const origin of new Map(origins.map((each) => [keyOf(each), each])).values()) {
    if (loaded.has(keyOf(origin))) continue;
    const cached = readCache(origin);
    if (cached !== undefined) remember(origin, cached);
    else if (existsSync(origin.file) || origin.texts?.()[origin.file] !== undefined) {
      const config = nearest(origin.file, "tsconfig.json");
      groups.set(config, [...(groups.get(config) ?? []), origin]);
    }
  }
  return [...groups].map(([config, missing]) => {
    const texts = Object.assign({}, ...[...new Set(missing.map(({ texts }) => texts))].map((each) => each?.()));
    return [{ files: missing.map(({ file }) => file), config, texts }, missing];
  });
}

function keep(origins: readonly Origin[], { files, inputs, began }: Result): void {
  const derived = new Map(origins.map((origin, i) => [origin, files[i]!]));
  for (const [origin, types] of derived) remember(origin, { types, inputs });
  writeCache(derived, inputs, began);
}

function remember(origin: Origin, { types, inputs }: Derived): void {
  loaded.set(keyOf(origin), types);
  if (origin.built === undefined) for (const input of inputs) if (isTypeScript(input)) sources.add(input);
}
