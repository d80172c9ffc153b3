/** Faults of authors' code: one line for the caller, and the stack for the log, without this package's own frames. */
import { fileURLToPath } from "node:url";
import { describeThrown, shown, textOf } from "../thrown.ts";
import { placeOf, short } from "./places.ts";

/** The author's code says something that cannot be. The text begins with its file and line. */
export class Mistake extends Error {
  override readonly name = "Mistake";

  /** `about` is the function or class that is wrong. */
  constructor(text: string, about?: Function) {
    const where = about === undefined ? "" : placeOf(about);
    super(where === "" ? text : `${where}: ${text}`);
  }
}

/** A handler has run for longer than its `timeout`. */
export class TookTooLong extends Error {
  override readonly name = "TookTooLong";
}

/** Code that no handler has awaited uses an entity whose call is over. */
export class UsedTooLate extends Error {
  /** Whether the worker exits if nothing catches this error. False for entities with collections. */
  readonly isFatal: boolean;

  constructor(what: string, { isFatal = false, cause = "an `await` is missing" } = {}) {
    super(`${what} was used after its call finished: ${cause}`);
    this.isFatal = isFatal;
  }
}

// The folders of this package's code: source maps lead from one to the other.
// A CommonJS bundle has no import.meta.url.
const OWN = import.meta.url ? ["../../dist/", "../../src/"].map((folder) => new URL(folder, import.meta.url).href) : [];
const FRAME = /^\s+at /;

/** Returns whether a line of a stack is of the author's code: neither of this package, nor of Node.js. */
function isAuthors(line: string): boolean {
  return FRAME.test(line) && !/node:|\(<anonymous>\)|\(native/.test(line) && !isOwn(line);
}

/** Returns whether a line names a file of this package. */
export function isOwn(line: string): boolean {
  return OWN.some((folder) => line.includes(folder) || line.includes(fileURLToPath(folder)));
}

/** Returns the file and line of the author's code that an error comes from, or "". */
export function authorsLine(error: Error): string {
  const frames = textOf(error.stack).split("\n");
  const frame = frames.find((line) => isAuthors(line) && !line.includes("/node_modules/"));
  const found = /(?:\(|at (?:async )?)((?:file:|\/|[A-Z]:).*?):(\d+):\d+\)?$/.exec(frame ?? "");
  return found === null ? "" : `${short(found[1]!)}:${found[2]}`;
}

/** Returns what was thrown, and the author's line: where `about` is, if there is none. */
export function oneLine(thrown: unknown, about: Function): string {
  if (!(thrown instanceof Error)) return `${shown(thrown)} was thrown (${placeOf(about)})`;
  const where = authorsLine(thrown) || placeOf(about);
  const text = textOf(thrown.message).replace(/\s+/g, " ").trim();
  return `${thrown.name}${text === "" ? "" : ": "}${text}${where === "" ? "" : ` (${where})`}`;
}

/** Returns an error with its causes and the author's frames, for the log. */
export function whole(thrown: unknown, max?: number): string {
  return describeThrown(thrown, (line) => !FRAME.test(line) || isAuthors(line), max);
}
