/** Writes the notes that accompany results (docs/reference/worker-protocol.md). */
import { authorsLine, whole } from "./faults.ts";
import { writeLine } from "./frames.ts";
import { placeOf } from "./places.ts";

const STACK_MAX = 4096; // characters; the log has the whole stack
const NAME_MAX = 255;
const MESSAGE_MAX = 1024;

/** Returns the `error` member of a note. `about` is the function that has failed. `message` is for a result without a text. */
export function writeError(thrown: unknown, about: Function, message = ""): string {
  const frame = (thrown instanceof Error && authorsLine(thrown)) || placeOf(about);
  const name = writeLine(errorClass(thrown).slice(0, NAME_MAX));
  const text = message && `,"message":${writeLine(message.slice(0, MESSAGE_MAX))}`;
  return `"error":{"class":${name}${text},"frame":${writeLine(frame)},"stack":${writeLine(whole(thrown, STACK_MAX))}}`;
}

/** Returns the name of an error's class, also if the class does not set `name`. */
function errorClass(thrown: unknown): string {
  if (!(thrown instanceof Error)) return typeof thrown;
  return typeof thrown.name === "string" && thrown.name !== "Error" ? thrown.name : thrown.constructor.name || "Error";
}

/** Returns a note with a span and the result of `writeError`, or "" if there is neither. */
export function writeNote(span: string | undefined, error: string): string {
  if (span === undefined) return error && `{${error}}`;
  return `{"span":"${span}"${error && ","}${error}}`;
}
