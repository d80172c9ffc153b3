/** Writes the worker's frames within the size limits of docs/reference/worker-protocol.md. */
import { BadValue } from "../badvalue.ts";
import { baseOf } from "../subclasses.ts";
import { toWellFormed } from "../unicode.ts";

export const FRAME_MAX = 16 << 20;
// So many characters of results fit into a frame for sure: each is 3 bytes at most.
export const SURELY_FITS = Math.floor(FRAME_MAX / 3) - 1000;

export const LINE_MAX = 64 << 10;

/** Returns a text for people as JSON. A long one is cut, since it may quote a request, and must fit into a frame. */
export function writeLine(text: unknown): string {
  return JSON.stringify(toWellFormed(String(text).slice(0, LINE_MAX)));
}

/** Rounds a time or duration to whole ms. Throws a TypeError if it is invalid. */
export function wholeMs(ms: number | Date, name: string): number {
  const whole = Math.round(Number(ms));
  if (whole >= 0 && whole <= Number.MAX_SAFE_INTEGER) return whole;
  const text = `\`${name}\` is ${String(ms)}: expected a time in ms`;
  throw typeof ms === "number" || baseOf(Object(ms)) === "Date" ? new BadValue(text) : new TypeError(text);
}

/** Returns frames with a message of that name, whose lists have all the items. */
export function framesOf(name: string, items: string[]): string[] {
  const frames: string[] = [];
  for (let from = 0; from < items.length;) {
    let to = from;
    for (let size = 0; to < items.length; to++) {
      size += items[to]!.length;
      if (size > SURELY_FITS && to > from) break;
    }
    frames.push(`{"${name}":[${(to - from === items.length ? items : items.slice(from, to)).join()}]}`);
    from = to;
  }
  return frames;
}

/** Returns whether a frame has no room for a text. */
export function isTooLarge(text: string): boolean {
  return text.length > SURELY_FITS && Buffer.byteLength(text) > FRAME_MAX - 1000;
}
