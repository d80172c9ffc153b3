/** Reads files that only their owner may read, with errors that name the file and say what to do. */
import { readFileSync, statSync } from "node:fs";

/** Instead of the path of the cluster secret: its lines are in this environment variable. */
export const SECRET_IN_VARIABLE = "$TROUPE_SECRET";

/** Throws what is wrong with a file that the caller has named. */
export function fault(path: string, text: string): never {
  throw new TypeError(`${path}: ${text}`);
}

/** Reads a file. */
export function readFile(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    fault(path, reasonOf(error));
  }
}

/** Reads a file with a secret. */
export function readPrivate(path: string): Buffer {
  const bytes = readFile(path);
  const status = statSync(path);
  if (process.platform !== "win32" && status.isFile() && status.mode & 0o004)
    fault(path, "the file is world-readable; run chmod o-rwx on it and consider replacing the credential");
  return bytes;
}

/** Some readers of .env files remove quotes, and others do not. */
function readSecretVariable(): Buffer {
  return Buffer.from((process.env["TROUPE_SECRET"] ?? "").replace(/^[ \t\r\n]*(["'])(.*)\1[ \t\r\n]*$/s, "$2"));
}

/** Returns the lines of a file with a secret, whatever system has written it. */
export function readLines(path: string): Buffer[] {
  const bytes = path === SECRET_IN_VARIABLE ? readSecretVariable() : readPrivate(path);
  if (bytes.includes(0)) fault(path, "the file is binary or UTF-16; save it as UTF-8");
  return bytes
    .toString("latin1")
    .split(/\r*\n|\r/)
    .map((line) => Buffer.from(line, "latin1"));
}

/** Returns the first word of a line. Blanks are those that editors leave, the same as for the node. */
export function firstWord(line: Buffer | undefined): string {
  return (
    line
      ?.toString()
      .split(/[\s\u200b\u200e\u200f\u2060]+/)
      .find(Boolean) ?? ""
  );
}

/** Returns by what it is seen that some of the files are others than before. */
export function look(paths: readonly string[]): string {
  return paths
    .map((path) => statSync(path, { throwIfNoEntry: false }))
    .map((status) => (status ? [status.ino, status.size, status.mtimeMs] : []))
    .join(" ");
}

/** Returns what the system says, as people know it: "no such file or directory". */
function reasonOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return /^[A-Z]+: (.*?)(, \w+.*)?$/.exec(text)?.[1] ?? text;
}
