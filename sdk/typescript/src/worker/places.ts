/**
 * Where functions and classes stand in the author's files. JavaScript does not say; the debugger's interface does, within
 * the same thread. That takes some milliseconds, so only mistakes and faults are looked up.
 */
import { findSourceMap } from "node:module";
import { relative } from "node:path";
import { fileURLToPath } from "node:url";
import { locate, scriptOf } from "./scripts.ts";

const known = new WeakMap<Function, string>();

/** Returns the file and line where a function or class begins, such as `app.ts:12`, or "" if nobody knows. */
export function placeOf(about: Function): string {
  let place = known.get(about);
  if (place === undefined) {
    place = look(about);
    known.set(about, place);
  }
  return place;
}

function look(about: Function): string {
  const location = locate(about);
  const url = location && scriptOf(location.scriptId)?.url;
  return url ? placeIn(url, location.lineNumber, location.columnNumber ?? 0) : "";
}

/** Returns the place in the file that a script was made of. Lines and columns begin with 0. */
export function placeIn(url: string, line: number, column: number): string {
  const entry = findSourceMap(url)?.findEntry(line, column);
  const [source, at] =
    entry !== undefined && "originalSource" in entry ? [entry.originalSource, entry.originalLine] : [url, line];
  return `${short(source)}:${at + 1}`;
}

/** Returns a file as people say it: from the folder where the program runs. */
export function short(file: string): string {
  const path = file.startsWith("file:") ? fileURLToPath(file) : file;
  const near = relative(process.cwd(), path);
  return near.startsWith("..") ? path : near;
}
