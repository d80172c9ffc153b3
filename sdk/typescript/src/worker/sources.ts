/**
 * The application's source files: which version is loaded, and whether the disk has another. Installed packages are not part
 * of the application, unless the command line names a file in them.
 */
import { createHash } from "node:crypto";
import { lstatSync, readFileSync, realpathSync } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, isAbsolute } from "node:path";
import { loadedScripts } from "./scripts.ts";
import { typeSources } from "./typing/lookup.ts";

const SHORT_DIGEST = 8; // hex digits, so that those of 7,000 files fit into one environment variable
const IMPORTED = /\b(?:from|import|require)[\s(]*["']((?:@[\w.-]+\/)?[\w.-]+)/g;

interface Source {
  /** Where a new worker would find the file. */
  path: string;
  digest: string;
  /** The file's metadata when `differs` was determined. */
  stamp?: string;
  differs?: boolean;
}

function resolved(path: string): string | undefined {
  try {
    return realpathSync.native(path);
  } catch {
    return undefined;
  }
}

/** Returns the working directory with its symbolic links, as far as $PWD has them. */
export function logicalDirectory(): string {
  const path = process.env["PWD"] ?? "";
  return isAbsolute(path) && resolved(path) === process.cwd() ? path : process.cwd();
}

/** Returns a path and the directories above it, without the root. */
function upFrom(path: string): string[] {
  return dirname(path) === path ? [] : [path, ...upFrom(dirname(path))];
}

function digestOf(content: Buffer | string): string {
  return createHash("sha256").update(content).digest("hex");
}

function shortDigests({ path, digest }: Source): [path: string, content: string] {
  return [digestOf(path).slice(0, SHORT_DIGEST), digest.slice(0, SHORT_DIGEST)];
}

/** Returns the paths of all loaded modules. */
function loadedFiles(): string[] {
  const scripts = [...loadedScripts().values()].map(({ path }) => path);
  return [...Object.keys(createRequire(import.meta.url).cache), ...scripts].filter(isAbsolute);
}

/** Returns the installed package that a file belongs to, or "". */
function packageOf(file: string): string {
  return /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? "";
}

/** Lists the loaded packages that the sources name. What these load in turn can depend on the machine. */
function importedVersions(loaded: readonly string[], sources: readonly Buffer[]): string[] {
  const specifiers = sources.flatMap((source) => [...source.toString().matchAll(IMPORTED)]);
  const names = new Set(specifiers.map(([, name]) => name));
  const versions = [...new Set(loaded.map(packageOf))].flatMap((root) => {
    const name = root.split("/node_modules/").at(-1)!;
    if (!names.has(name)) return [];
    try {
      return `${name}@${(JSON.parse(readFileSync(`${root}/package.json`, "utf8")) as { version?: string }).version}`;
    } catch {
      return [];
    }
  });
  return versions.sort();
}

/** The files that the application has imported. */
export class Sources {
  readonly #entries: string[];
  readonly #links = new Map<string, string>(); // from resolved paths to the paths as given
  readonly #sources: Source[] = [];
  /** A short hash of the versions of the installed packages that the recorded files import. */
  packages = "";

  /** Notes where links lead before the files of the command line are loaded. */
  constructor(files: readonly string[], directory: string) {
    this.#entries = files.flatMap((file) => resolved(file) ?? []);
    const paths = [directory, ...files.map((file) => (isAbsolute(file) ? file : `${directory}/${file}`))];
    for (const part of paths.flatMap(upFrom)) {
      const target = resolved(part) ?? part;
      if (target !== part && !this.#links.has(target)) this.#links.set(target, part);
    }
  }

  /** Records the loaded files, and those that declare their types. Returns a short hash of their contents. */
  record(): string {
    const loaded = [...loadedFiles(), ...typeSources()];
    const packages = new Set(["", ...this.#entries.map(packageOf)]);
    // This package may be linked instead of installed, and one copy may have started another.
    const own = loaded.flatMap((file) => /^(.*\/)worker\/surroundings\.[jt]s$/.exec(file)?.[1] ?? []);
    const files = loaded.filter((file) => packages.has(packageOf(file)) && !own.some((root) => file.startsWith(root)));
    const contents: Buffer[] = [];
    for (const file of new Set([...this.#entries, ...files])) {
      const part = upFrom(file).find((part) => this.#links.has(part));
      const path = part === undefined ? file : this.#links.get(part)! + file.slice(part.length);
      try {
        const content = readFileSync(file);
        contents.push(content);
        this.#sources.push({ path, digest: digestOf(content) });
      } catch {
        // Generated code may name a file that does not exist.
      }
    }
    this.packages = digestOf(importedVersions(loaded, contents).join()).slice(0, 8);
    return digestOf([...new Set(this.#sources.map(({ digest }) => digest))].sort().join()).slice(0, 8);
  }

  /** Short hashes of the path and of the content of each recorded file. */
  get digests(): string[] {
    return [...new Set(this.#sources.flatMap(shortDigests))];
  }

  /** Returns a file that another process, which had these {@link digests}, loaded with other content. */
  findChanged(digests: readonly string[]): string | undefined {
    const known = new Set(digests);
    return this.#sources.find((source) => {
      const [path, content] = shortDigests(source);
      return known.has(path) && !known.has(content);
    })?.path;
  }

  /** When a recorded file, or a link in its path, was last changed, in Unix milliseconds. */
  get changedMs(): number {
    const paths = [...this.#sources.map(({ path }) => resolved(path) ?? path), ...this.#links.values()];
    const entries = paths.map((path) => lstatSync(path, { throwIfNoEntry: false }));
    return Math.floor(
      entries.reduce((latest, each) => (each?.isDirectory() === false ? Math.max(latest, each.ctimeMs) : latest), 0),
    );
  }

  /** Returns whether a new worker would load other code. Reads only files that were touched. */
  async areStale(): Promise<boolean> {
    try {
      for (const source of this.#sources) {
        const { ino, size, mtimeMs, ctimeMs } = await stat(source.path);
        const stamp = [ino, size, mtimeMs, ctimeMs].join();
        if (stamp !== source.stamp) source.differs = digestOf(await readFile(source.path)) !== source.digest;
        source.stamp = stamp;
        if (source.differs) return true;
      }
      return false;
    } catch {
      return true;
    }
  }
}
