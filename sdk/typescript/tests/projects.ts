/** Projects in temporary folders, with the package installed. */
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after } from "node:test";
import { fileURLToPath } from "node:url";
import { type BuildOptions, buildSync } from "esbuild";

const root = fileURLToPath(new URL("..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "troupe-"));
const installed = join(folder, "installed");
for (const each of ["dist", "package.json"])
  cpSync(join(root, each), join(installed, "node_modules/troupe", each), { recursive: true });
symlinkSync(join(root, "node_modules/typescript"), join(installed, "node_modules/typescript"));
after(() => rmSync(folder, { recursive: true }));

/** The installed worker's program. */
export const MAIN = join(installed, "node_modules/troupe/dist/worker/main.js");

export class Project {
  readonly folder: string;

  constructor(files: Record<string, string>, { type = "module", tsx = false, troupe = true } = {}) {
    this.folder = mkdtempSync(join(troupe ? installed : folder, "project-"));
    const all = { "package.json": JSON.stringify(type === "" ? {} : { type }), ...files };
    for (const [name, text] of Object.entries(all)) {
      mkdirSync(dirname(this.path(name)), { recursive: true });
      writeFileSync(this.path(name), text);
    }
    mkdirSync(this.path("node_modules"));
    if (tsx) symlinkSync(join(root, "node_modules/tsx"), this.path("node_modules/tsx"));
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** Bundles app.ts, and returns the bundle's path. */
  bundle(options: BuildOptions = {}): string {
    const outfile = this.path(options.format === "cjs" ? "out.cjs" : "out.mjs");
    const entryPoints = [this.path("app.ts")];
    buildSync({ entryPoints, outfile, bundle: true, platform: "node", format: "esm", logLevel: "error", ...options });
    return outfile;
  }

  /** Runs Node.js, and returns its exit code followed by its output. */
  run(words: string[], cwd = this.folder, variables: NodeJS.ProcessEnv = {}): Promise<string> {
    const env = { PATH: process.env["PATH"], TMPDIR: process.env["TMPDIR"], ...variables };
    return new Promise((resolve) => {
      execFile(process.execPath, ["--no-warnings", ...words], { cwd, env, timeout: 120_000 }, (error, out, err) =>
        resolve(`${error === null ? 0 : error.code} ${out}${err}`.trim()),
      );
    });
  }

  /** Returns the kinds that a worker finds in a file, or why it does not start. */
  async kinds(file: string, cwd?: string): Promise<string> {
    const said = await this.run([MAIN, file], cwd);
    return /^2 troupe: \S+: (.*)\. To run these kinds/.exec(said)?.[1] ?? said;
  }
}
