/**
 * Finds the TypeScript file that a loaded script was made from.
 *
 * A source map says so exactly. Without one, esbuild and Rolldown name each module in a comment, and a compiler's output
 * folder mirrors the sources.
 */
import { existsSync, readFileSync } from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Position } from "../../derive/types.ts";
import type { Script } from "../scripts.ts";
import { nearest } from "../typescript.ts";

/** A TypeScript file. */
export interface Origin {
  file: string;
  /** The JavaScript file that a build has made of it. Undefined if the TypeScript itself was loaded. */
  built?: string | undefined;
  /** Returns the sources inside the source map, by path. They are those of the build, even if the files have changed. */
  texts?: () => Record<string, string>;
  position?: Position;
}

interface Mapping {
  map: SourceMap;
  pathOf: (source: string) => string;
  sources: string[];
  texts: () => Record<string, string>;
}

const MODULE_COMMENT = /^\s*\/\/(?: |#region )(\S+\.[cm]?[jt]sx?)$/;
const OUTPUT_FOLDER = /^(?:\.?(?:dist|build|out|output)|lib|esm|cjs)$/;

const mappings = new Map<string, Mapping | undefined>();

export function isTypeScript(path: string): boolean {
  return /\.(?:[cm]?ts|tsx)$/.test(path);
}

/** Returns the script of a file that has not been loaded. */
export function readScript(path: string): Script {
  const text = readFileSync(path, "utf8");
  const comment = text.slice(text.lastIndexOf("//# sourceMappingURL="));
  return { url: path, path, mapUrl: /^\/\/# sourceMappingURL=(\S+)\s*$/.exec(comment)?.[1] ?? "" };
}

/** Returns the path that a built file's source map has, unless the map is inline. The file need not exist. */
export function mapFileOf(built: string | undefined): string | undefined {
  if (built === undefined || !existsSync(built)) return undefined;
  const url = mapUrlOf(readScript(built));
  return url.protocol === "file:" ? fileURLToPath(url) : undefined;
}

function mapUrlOf({ path, mapUrl }: Script): URL {
  return new URL(mapUrl || `./${basename(path)}.map`, pathToFileURL(path));
}

/** Returns the origin of a position in a script. */
export function originAt(script: Script, [line, column]: Position): Origin | undefined {
  if (!isAbsolute(script.path)) return undefined;
  const built = isTypeScript(script.path) ? undefined : script.path;
  const mapping = mappingOf(script);
  const entry = mapping?.map.findEntry(line, column);
  if (entry !== undefined && "originalSource" in entry) {
    const position = [entry.originalLine, entry.originalColumn] as const;
    if (built === undefined) return { file: script.path, position };
    const file = mapping!.pathOf(entry.originalSource);
    return isTypeScript(file) ? { file, built, texts: mapping!.texts, position } : undefined;
  }
  if (built === undefined) return { file: script.path, position: [line, column] }; // stripping types keeps positions
  const modules = commentedModules(built, line);
  const file = modules.length > 0 ? modules.at(-1) : mirroredSource(built);
  return file !== undefined && isTypeScript(file) ? { file, built } : undefined;
}

/** Returns the one TypeScript file that has the same exports as a script, if there is such a file. */
export function originOfModule(script: Script): Origin | undefined {
  const { path } = script;
  if (isTypeScript(path)) return { file: path };
  const [origin, other] = originsOf(script);
  return other === undefined ? origin : undefined;
}

/** Returns the project's TypeScript files that a script contains. */
export function originsOf(script: Script): Origin[] {
  const { path: built } = script;
  const mapping = mappingOf(script);
  const listed = mapping?.sources ?? commentedModules(built, Infinity);
  const files = listed.length > 0 ? listed : [mirroredSource(built) ?? ""];
  return [...new Set(files)]
    .filter((file) => isTypeScript(file) && !file.includes(`${sep}node_modules${sep}`))
    .map((file) => ({ file, built, ...(mapping && { texts: mapping.texts }) }));
}

function mappingOf(script: Script): Mapping | undefined {
  const key = `${script.path} ${script.mapUrl}`;
  if (!mappings.has(key)) mappings.set(key, readMapping(script));
  return mappings.get(key);
}

/** A build can write a map without a link to it. A map that is missing or invalid counts as none. */
function readMapping(script: Script): Mapping | undefined {
  const { path, mapUrl } = script;
  try {
    const isInline = mapUrl.startsWith("data:");
    const url = isInline ? pathToFileURL(path) : mapUrlOf(script);
    const text = isInline ? Buffer.from(mapUrl.slice(mapUrl.indexOf(",") + 1), "base64") : readFileSync(url);
    const payload = JSON.parse(text.toString()) as SourceMapPayload;
    const folder = dirname(fileURLToPath(url));
    const pathOf = (source: string): string => {
      if (source.startsWith("file:")) return fileURLToPath(source);
      const inProject = /^webpack:\/\/[^/]*\/(.*)/.exec(source)?.[1];
      if (inProject !== undefined) return resolve(projectOf(path), inProject);
      return resolve(folder, payload.sourceRoot ?? "", source);
    };
    const sources = payload.sources.map((source) => pathOf(source ?? ""));
    const contents = sources.map((file, i) => [file, payload.sourcesContent?.[i]] as const);
    const texts = () => Object.fromEntries(contents.filter(([file, text]) => isTypeScript(file) && text));
    let map: SourceMap | undefined; // decoded on first use
    return {
      get map() {
        return (map ??= new SourceMap(payload));
      },
      pathOf,
      sources,
      texts: texts as Mapping["texts"],
    };
  } catch {
    return undefined;
  }
}

/** Returns the existing files that a bundle's comments name before a line. They are relative to where the bundler ran. */
function commentedModules(bundle: string, line: number): string[] {
  const lines = existsSync(bundle) ? readFileSync(bundle, "utf8").split("\n").slice(0, line) : [];
  const names = lines.flatMap((text) => MODULE_COMMENT.exec(text)?.[1] ?? []);
  const folders = names.length === 0 ? [] : [projectOf(bundle), dirname(bundle), process.cwd()];
  const folder = folders.find((each) => names.some((name) => isTypeScript(name) && existsSync(resolve(each, name))));
  return folder === undefined
    ? []
    : names.map((name) => resolve(folder, name)).map((file) => (existsSync(file) ? file : ""));
}

/** Returns `src/a/b.ts` or `a/b.ts` for `dist/a/b.js`, or the `b.ts` beside `b.js`, if that exists. */
function mirroredSource(built: string): string | undefined {
  const project = projectOf(built);
  const parts = relative(project, built).split(sep);
  const at = parts.findIndex((part) => OUTPUT_FOLDER.test(part));
  const candidates = [built.replace(/\.([cm]?)js$/, ".$1ts")];
  if (at >= 0) {
    const rest = parts.slice(at).filter((_, i, all) => !all.slice(0, i + 1).every((each) => OUTPUT_FOLDER.test(each)));
    for (const folder of ["src", "."]) {
      const stem = join(project, ...parts.slice(0, at), folder, ...rest).replace(/\.[cm]?js$/, "");
      candidates.push(...[".ts", ".mts", ".cts", ".tsx"].map((extension) => stem + extension));
    }
  }
  return candidates.find((file) => file !== built && existsSync(file));
}

/** Returns the folder of the nearest package.json, or else the one above the file's own folder. */
function projectOf(path: string): string {
  const manifest = nearest(path, "package.json");
  return dirname(manifest ?? dirname(path));
}
