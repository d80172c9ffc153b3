/**
 * Makes what browsers can show out of an author's pages, for `troupe dev` and `troupe start`: `pages.js FROM TO [NODE]`.
 *
 * The folder TO has the same files, as links. Only modules of TypeScript become JavaScript, and pages learn by an import
 * map where those and `troupe/browser` are, and with NODE to reload when they have changed. A bundler takes the
 * author's folder as it is. Pages with a mistake leave those from before in place.
 */
import {
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { Mistake } from "../worker/faults.ts";
import { lostImports, lostScripts } from "./imports.ts";

const [from, to, node] = process.argv.slice(2) as [string, string, string?];
const PACKAGE = fileURLToPath(new URL("../..", import.meta.url));
const TOPIC = "dev:pages"; // hears of each change

// A WebSocket: browsers have only a few event streams to an address, for all windows together.
const RELOAD = `(function listen() {
  const socket = new WebSocket("ws://" + location.host + "/v1/socket");
  socket.onopen = () => socket.send('{"watch":["${TOPIC}"]}');
  socket.onmessage = ({ data }) => JSON.parse(data).type === "event" && location.reload();
  socket.onclose = () => setTimeout(listen, 1000);
})()`.replace(/\n */g, " ");
const SCRIPT = /(<script\b[^>]*\ssrc=["']?[^"'\s>]+\.m?ts)\b/gi; // import maps hold for imports alone
const HEAD = /<head(\s[^>]*)?>|<html(\s[^>]*)?>|<!doctype[^>]*>/gi;

/** Returns a script that shows the problems once the page fails. They may be in files that the page does not use. */
function showOnError(problems: string[]): string {
  if (problems.length === 0) return "";
  const textContent = ["troupe dev cannot serve this page:", ...problems].join("\n");
  const box = JSON.stringify({ role: "alert", style: "white-space: pre-wrap", textContent }).replaceAll("<", "\\u003c");
  return `<script>{
    const box = Object.assign(document.createElement("pre"), ${box});
    addEventListener("error", ({ target, message }) => {
      if (target.tagName === "SCRIPT" || /module|specifier|import/i.test(message)) document.documentElement.append(box);
    }, true);
  }</script>`.replace(/\n */g, " ");
}

/** Returns a page with what it needs before its own first script, on the same line, so that no line gets another number. */
function prepare(page: string, imports: object, problems: string[]): string {
  const head = `<script type="importmap">${JSON.stringify({ imports })}</script>`;
  const development = node ? `<script>${RELOAD}</script>${showOnError(problems)}` : "";
  const text = page.replace(SCRIPT, "$1.js");
  const last = [...text.matchAll(HEAD)].at(-1);
  const end = last === undefined ? 0 : last.index + last[0].length;
  return text.slice(0, end) + head + development + text.slice(end);
}

/** Returns the names of the author's files below a folder. */
function filesOf(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return names.filter(
    (name) =>
      !/(^|\/)(\.|node_modules(\/|$))/.test(name) && statSync(join(folder, name), { throwIfNoEntry: false })?.isFile(),
  );
}

/** Returns a module's text without its types. Throws a Mistake. */
function strip(file: string): string {
  const text = readFileSync(file, "utf8");
  try {
    return stripTypeScriptTypes(text);
  } catch (error) {
    throw new Mistake(`${file}: ${(error as Error).message}`);
  }
}

function make(from: string, to: string): void {
  const files = filesOf(from);
  const modules = files.filter((name) => /\.m?ts$/.test(name));
  const imports = Object.fromEntries(
    // `troupe start` also serves the pages at the root.
    modules.flatMap((name) => ["/app", ""].map((root) => [`${root}/${name}`, `${root}/${name}.js`])),
  );
  imports["troupe/browser"] = "/app/node_modules/troupe/dist/browser/index.js";
  const pages = new Map<string, string>();
  const problems: string[] = [];
  for (const name of files) {
    const [source, target] = [join(from, name), join(to, name)];
    mkdirSync(dirname(target), { recursive: true });
    if (modules.includes(name)) {
      const code = strip(source);
      writeFileSync(`${target}.js`, code);
      problems.push(...lostImports(from, name, code));
    } else if (/\.html?$/.test(name)) {
      const page = readFileSync(source, "utf8");
      pages.set(target, page);
      problems.push(...lostScripts(from, name, page));
    } else {
      symlinkSync(source, target);
      if (/\.m?js$/.test(name)) problems.push(...lostImports(from, name, readFileSync(source, "utf8")));
    }
  }
  for (const line of problems) process.stderr.write(`${line}\n`);
  for (const [target, page] of pages) writeFileSync(target, prepare(page, imports, problems));
  mkdirSync(join(to, "node_modules"), { recursive: true });
  symlinkSync(PACKAGE, join(to, "node_modules/troupe"));
}

function isFolder(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

/** Moves `source` over `target` file by file, so that a request never misses a file that both have. */
function replace(source: string, target: string): void {
  if (!isFolder(source) || !isFolder(target)) {
    if (isFolder(source) || isFolder(target)) rmSync(target, { recursive: true, force: true });
    renameSync(source, target);
    return;
  }
  const names = new Set(readdirSync(source));
  for (const name of readdirSync(target)) {
    if (!names.has(name)) rmSync(join(target, name), { recursive: true, force: true });
  }
  for (const name of names) replace(join(source, name), join(target, name));
  rmSync(source, { recursive: true });
}

/** Tells pages that are open. There is nobody to tell before the node serves. */
async function tell(node: string): Promise<void> {
  try {
    await fetch(`http://${node}/v1/topic/${TOPIC}`, {
      method: "POST",
      body: "changed",
      signal: AbortSignal.timeout(30_000), // includes loading fetch, which is slow on a busy machine
    });
  } catch {
    // The node starts, or starts anew.
  }
}

const next = `${resolve(to)}.next`;
try {
  rmSync(next, { recursive: true, force: true });
  make(realpathSync(from), next);
  replace(next, to);
  if (node) await tell(node);
} catch (error) {
  if (!(error instanceof Mistake) && (error as NodeJS.ErrnoException).code === undefined) throw error; // a file may have gone meanwhile
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}
