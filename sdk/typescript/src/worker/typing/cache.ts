/**
 * Keeps the derived types of each file, with hashes of all files from which they were derived.
 *
 * The cache is in the project's node_modules/.cache, which an image includes, or else in the temporary folder. Its paths are
 * relative, so a project can be moved. A cache that is missing, damaged or read-only only costs time.
 */
import { hash } from "node:crypto";
import { lstatSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative, sep } from "node:path";
import { deserialize, serialize } from "node:v8";
import type { FileTypes } from "../../derive/types.ts";
import { loadedScripts } from "../scripts.ts";
import { nearest } from "../typescript.ts";
import { DERIVER } from "./compiler.ts";
import { mapFileOf, type Origin } from "./origins.ts";

/** The types of a file, and the files from which they were derived. */
export interface Derived {
  types: FileTypes;
  inputs: readonly string[];
}

interface Entry {
  deriver: string;
  /** The stamp of each input, by its path from the file's folder. Without them, only `build` makes the entry valid. */
  inputs?: [path: string, stamp: string][];
  /** The stamp of the JavaScript that was running, if the file was compiled. */
  build: string | undefined;
  types: FileTypes;
}

const PACKAGE = /^.*[\\/]node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/;

let deriver: string | undefined;

/** Returns the cached types of a file, unless an input has changed. */
export function readCache(origin: Origin): Derived | undefined {
  for (const { path, isShared } of placesOf(origin)) {
    try {
      if (isShared && !isPrivate(dirname(path))) continue;
      const entry = deserialize(readFileSync(path)) as Entry;
      if (entry.deriver !== deriverStamp()) continue;
      // Sources that were edited or removed after the build do not describe the code that runs.
      if (entry.build !== undefined && entry.build === buildStamp(origin)) return { types: entry.types, inputs: [] };
      const stamps = entry.inputs;
      if (stamps === undefined) continue;
      const inputs = stamps.map(([input]) => join(dirname(origin.file), input));
      if (inputs.every((input, i) => stampOf(input) === stamps[i]![1])) return { types: entry.types, inputs };
    } catch {
      // The types are derived again.
    }
  }
  return undefined;
}

/** Saves the types of files that were derived together, unless an input has changed since `began`, in Unix ms. */
export function writeCache(derived: ReadonlyMap<Origin, FileTypes>, inputs: readonly string[], began: number): void {
  const manifests = inputs.flatMap((input) => PACKAGE.exec(input)?.[0].concat(sep, "package.json") ?? []);
  // A package's version stands for its files.
  const files = new Set([...inputs.filter((input) => !PACKAGE.test(input)), ...manifests]);
  const stamps = [...files].map((file) => [file, stampOf(file)] as const);
  const changed = (file: string) => statSync(file, { throwIfNoEntry: false })?.ctimeMs ?? 0;
  if ([...files].some((file) => changed(file) > began)) return;
  for (const [origin, types] of derived) {
    const folder = dirname(origin.file);
    const own = [origin.file, origin.built, mapFileOf(origin.built), nearest(origin.file, "package.json")].filter(
      (file) => file !== undefined,
    );
    const all = [...own.map((file) => [file, stampOf(file)] as const), ...stamps];
    const inputs = all.map(([file, stamp]): [string, string] => [relative(folder, file), stamp]);
    store(origin, { deriver: deriverStamp(), inputs, build: buildStamp(origin), types });
  }
}

/** Saves types that hold until the running code is built again. */
export function writeBuildCache(origin: Origin, types: FileTypes): void {
  store(origin, { deriver: deriverStamp(), build: buildStamp(origin), types });
}

function store(origin: Origin, entry: Entry): void {
  placesOf(origin).some(({ path, isShared }) => save(path, isShared, serialize(entry)));
}

/** Removes the cached types of a file, as far as that is allowed. */
export function dropCache(origin: Origin): void {
  for (const { path } of placesOf(origin)) {
    try {
      rmSync(path, { force: true });
    } catch {
      // The disk is read-only.
    }
  }
}

function save(path: string, isShared: boolean, content: Buffer): boolean {
  const draft = `${path}.${process.pid}`;
  try {
    mkdirSync(dirname(path), { recursive: true, mode: isShared ? 0o700 : 0o777 });
    if (isShared && !isPrivate(dirname(path))) return false;
    try {
      writeFileSync(draft, content);
      renameSync(draft, path);
    } finally {
      rmSync(draft, { force: true });
    }
    return true;
  } catch {
    return false;
  }
}

/** Returns the cache files for a source, in the order of preference. */
function placesOf({ file, built }: Origin): { path: string; isShared: boolean }[] {
  const loaded = built ?? file;
  const paths = [file, loaded, nearest(file, "tsconfig.json") ?? file];
  const name = (from: string) => hash("sha256", paths.map((path) => relative(from, path)).join("\n")).slice(0, 32);
  const shared = { path: join(tmpdir(), `troupe-types-${process.getuid?.() ?? ""}`, name(sep)), isShared: true };
  const modules = nearest(loaded, "node_modules");
  return modules
    ? [{ path: join(modules, ".cache", "troupe", name(dirname(modules))), isShared: false }, shared]
    : [shared];
}

/** Another user who can write to a folder could switch the checks off. */
function isPrivate(folder: string): boolean {
  const stats = lstatSync(folder);
  return stats.isDirectory() && (!process.getuid || (stats.uid === process.getuid() && (stats.mode & 0o077) === 0));
}

function changedMs(file: string | undefined): number | undefined {
  return file === undefined ? undefined : statSync(file, { throwIfNoEntry: false })?.mtimeMs;
}

function stampOf(file: string): string {
  try {
    return hash("sha256", readFileSync(file), "base64");
  } catch {
    return "";
  }
}

/** Identifies the deriving code. The package's manifest has the versions of the package and of the compiler. */
function deriverStamp(): string {
  if (deriver === undefined) {
    const folder = dirname(DERIVER);
    const modules = readdirSync(folder).filter((name) => /^\w+\.[jt]s$/.test(name));
    const { version, dependencies } = JSON.parse(readFileSync(join(folder, "../../package.json"), "utf8"));
    deriver = hash(
      "sha256",
      JSON.stringify([version, dependencies, modules.map((name) => stampOf(join(folder, name)))]),
    );
  }
  return deriver;
}

/** Identifies a build by its loaded files. Their times and those of their source maps count too, because a change of types alone yields the same code. */
function buildStamp({ built }: Origin): string | undefined {
  if (built === undefined) return undefined;
  const folder = dirname(built) + sep;
  const files = new Set([...loadedScripts().values()].map(({ path }) => path));
  if (!files.has(built)) return undefined;
  const own = [...files].filter((file) => file.startsWith(folder) && !PACKAGE.test(sep + file.slice(folder.length)));
  const stamps = own.sort().map((file) => [stampOf(file), changedMs(file), changedMs(mapFileOf(file))]);
  return hash("sha256", JSON.stringify(stamps));
}
