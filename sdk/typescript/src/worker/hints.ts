/**
 * Tells what to type when Node.js cannot load an author's file. Its own words name the fault, in terms of modules: to
 * somebody who comes from a bundler, `./prices` and `import { Price }` are right, and only Node.js refuses them.
 */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { short } from "./places.ts";

const ENDINGS = [".ts", ".mts", ".js", ".mjs", "/index.ts", "/index.js"];

const USE_ESM = 'the file is loaded as CommonJS: for an ES module, write "type": "module" in package.json';
const USE_TSX = "npm install --save-dev tsx, which then loads .ts files";

/** Patterns of what Node.js says, and what helps. A function that knows of no help returns "". */
const HINTS: readonly [RegExp, (found: string) => string][] = [
  [/Cannot find (?:package|module) '((?:@[^/']*\/)?[^./'][^/']*)/, missing],
  [/Cannot find module '(.+?)' imported from/, nearby],
  [
    /does not provide an export named '(.+?)'/,
    (name) => (name === "default" ? "" : `if ${name} is a type, write \`import { type ${name} }\``),
  ],
  [
    /enum is not supported in strip-only mode/,
    () => `Node.js only strips types: write \`type Size = "S" | "M"\` instead of an enum, or ${USE_TSX}`,
  ],
  [
    /parameter property is not supported in strip-only mode/,
    () => `Node.js only strips types: write a field and set it in the constructor, or ${USE_TSX}`,
  ],
  [/not supported in strip-only mode/, () => `Node.js only strips types: ${USE_TSX}`],
  [/Unknown file extension "\.[cm]?tsx?"/, () => USE_TSX],
  [/Cannot use import statement outside a module|Unexpected token 'export'/, () => USE_ESM],
  [/is not defined in ES module scope/, () => 'for CommonJS, write "type": "commonjs" in package.json'],
  [/Top-level await is currently not supported/, () => USE_ESM],
];

/** Returns what to do about an error of Node.js, as a line that follows it, or "". */
export function hintFor(text: string): string {
  for (const [pattern, help] of HINTS) {
    const found = pattern.exec(text);
    const hint = found === null ? "" : help(found[1] ?? "");
    if (hint !== "") return `\n${hint}`;
  }
  return "";
}

/** Returns what to do about a package that is not found. */
function missing(name: string): string {
  if (name === "troupe") return ""; // this package is in no registry
  const alias = `"paths" of tsconfig.json apply only to .ts files, and need tsx (npm install --save-dev tsx)`;
  return /^(?:@\/|[~#$])/.test(name) ? alias : `if the name is right: npm install ${name}\n${alias}`;
}

/** Returns which file was meant: Node.js adds no ending, and takes no `prices.js` for `prices.ts`. */
function nearby(path: string): string {
  const stem = path.replace(/\.[cm]?js$/, "");
  const ending = ENDINGS.find((ending) => existsSync(stem + ending));
  return ending === undefined ? "" : `did you mean ${short(stem + ending)}? An import must include the file extension`;
}

/**
 * Returns where a module's syntax is wrong: its file, line and code, as Node.js shows it. An error that is caught does not
 * have that, but one that ends a program is shown with it. So another program imports the module. It runs no code, as all
 * modules are read before the first one runs.
 */
export function placeOfSyntax(url: string): string {
  const program = `import ${JSON.stringify(url)}`;
  const words = ["--input-type=module", "--no-warnings", "--eval", program];
  const { stderr } = spawnSync(process.execPath, words, { encoding: "utf8", timeout: 10_000 });
  const [place = ""] = stderr.split(/\n\s*\n?(?=SyntaxError)/, 1);
  return /^file:.*:\d+\n/.test(place) ? `${place.trimEnd()}\n` : "";
}
