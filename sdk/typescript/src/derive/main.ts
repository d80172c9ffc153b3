/**
 * The process that derives types: it reads a Job from stdin, and writes a Result to stdout (types.ts).
 *
 * Only this folder imports the compiler. A process of its own keeps the compiler out of workers' memory and out of bundles,
 * and keeps an application's loaders and fake timers away from the compiler.
 */
import { dirname, resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import { deserialize, serialize } from "node:v8";
import { API } from "typescript/sync";
import { Reader } from "./declarations.ts";
import { type Setup, setupsOf } from "./options.ts";
import { isOwn } from "./syntax.ts";
import type { Job, Result } from "./types.ts";

type Attempt = Result & { unresolved: number };

function derive(api: API, job: Job, { options, files }: Setup): Attempt {
  const snapshot = api.createSnapshot({
    createPrograms: [{ rootFiles: [...new Set([...job.files, ...files])], compilerOptions: options }],
    fileSystem: { kind: "layer", files: job.texts },
  });
  const [program] = snapshot.operation.createdPrograms;
  const reader = new Reader(program.getProject().checker);
  return {
    files: job.files.map((file) => {
      const source = program.getSourceFile(file);
      if (source === undefined) throw new Error(`the compiler cannot read ${file}`);
      return reader.read(source);
    }),
    inputs: [
      ...program.getSourceFileNames().filter((file) => !isOwn(file) && !/\/lib\/lib\.[\w.]*d\.ts$/.test(file)),
      ...(job.config === undefined ? [] : configFiles(api, job.config)),
    ],
    began: performance.timeOrigin,
    unresolved: reader.unresolved,
  };
}

/** Returns a tsconfig.json, and the project's files that it extends. */
function configFiles(api: API, path: string, found = new Set<string>()): Set<string> {
  if (found.has(path)) return found;
  found.add(path);
  const { config } = api.readConfigFile(path) as { config?: { extends?: string | string[] } };
  for (const base of [config?.extends ?? []].flat().filter((name) => /^[./]/.test(name)))
    configFiles(api, resolve(dirname(path), base.endsWith(".json") ? base : `${base}.json`), found);
  return found;
}

const job = deserialize(await buffer(process.stdin)) as Job;
const api = new API({ cwd: process.cwd() });
try {
  let best: Attempt | undefined;
  for (const setup of setupsOf(api, job.config)) {
    const next = derive(api, job, setup);
    if (best === undefined || next.unresolved < best.unresolved) best = next; // more files make more inputs
    if (best.unresolved === 0) break;
  }
  process.stdout.write(serialize(best));
} finally {
  api.close();
}
