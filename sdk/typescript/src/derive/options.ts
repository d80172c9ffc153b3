/** The compiler options for deriving types: the project's, except where they would change or hide what a type means. */
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { type API, JsxEmit, ModuleKind, ModuleResolutionKind, ScriptTarget } from "typescript/sync";

export type Options = Parameters<API["createProgram"]>[1];

type ProjectOptions = Omit<Options, "baseUrl"> & { baseUrl?: string; pathsBasePath?: string };

/** A program's options, and its files besides those that are asked for. */
export interface Setup {
  options: Options;
  files: readonly string[];
}

const FIXED: Options = {
  // Finds every import that Node.js or tsx finds.
  module: ModuleKind.Preserve,
  moduleResolution: ModuleResolutionKind.Bundler,
  allowImportingTsExtensions: true,
  resolveJsonModule: true,
  allowJs: true,
  jsx: JsxEmit.Preserve,
  target: ScriptTarget.ESNext,
  noEmit: true,
  // Otherwise `string | null` would be `string`, and a missing element of a cache would be a promise.
  strict: true,
  strictNullChecks: true,
  noUncheckedIndexedAccess: true,
};

/**
 * Returns the setups to try until no type is missing. The first leaves out the DOM and Node.js's types, which saves most of
 * the time. Only the last has the project's files that nothing imports, since they can declare global types.
 */
export function setupsOf(api: API, config: string | undefined): Setup[] {
  const parsed = config === undefined ? undefined : api.parseConfigFile(config);
  const project = (parsed?.options ?? {}) as ProjectOptions;
  const { rootDirs, typeRoots, types = [], customConditions = [], configFilePath } = project;
  const options = {
    ...FIXED,
    rootDirs,
    typeRoots,
    configFilePath,
    paths: pathsOf(project),
    customConditions: ["node", ...customConditions],
  };
  const files = parsed?.fileNames ?? [];
  const declarations = files.filter((file) => /\.d\.[cm]?ts$/.test(file));
  const complete = { ...options, lib: ["lib.esnext.full.d.ts"], types: ["*", ...types] };
  return [
    { options: { ...options, lib: ["lib.esnext.d.ts"], types: [] }, files: declarations },
    { options: complete, files: declarations },
    ...(files.length > declarations.length ? [{ options: complete, files }] : []),
  ];
}

/** Resolves `baseUrl`, which this compiler no longer follows. `troupe` is the copy that runs the code. */
function pathsOf(project: ProjectOptions): Record<string, string[]> {
  const { paths = {}, baseUrl, pathsBasePath = "" } = project;
  const extension = import.meta.url.endsWith(".ts") ? ".ts" : ".d.ts";
  const own = fileURLToPath(new URL("..", import.meta.url));
  const all = Object.entries({ ...(baseUrl !== undefined && { "*": ["*"] }), ...paths });
  return {
    ...Object.fromEntries(
      all.map(([name, list]) => [name, list.map((path) => resolve(baseUrl ?? pathsBasePath, path))]),
    ),
    troupe: [`${own}index${extension}`],
    "troupe/*": [`${own}*/index${extension}`],
  };
}
