/** The frames of docs/reference/worker-protocol.md, as far as their size and place in a list matter. */
import { toWellFormed } from "../unicode.ts";

export const FRAME_MAX = 16 << 20;
// So many characters of results fit into a frame for sure: each is 3 bytes at most.
export const SURELY_FITS = Math.floor(FRAME_MAX / 3) - 1000;

const LINE_MAX = 50_000;

/** Returns a text for people as JSON. A long one is cut, since it may quote a request, and must fit into a frame. */
export function writeLine(text: unknown): string {
  return JSON.stringify(toWellFormed(String(text).slice(0, LINE_MAX)));
}

/** Rounds a time or duration to whole ms. Throws a TypeError if it is invalid. */
export function wholeMs(ms: number | Date, name: string): number {
  const whole = Math.round(Number(ms));
  if (!(whole >= 0 && whole <= Number.MAX_SAFE_INTEGER))
    throw new TypeError(`\`${name}\` is ${String(ms)}: expected a time in ms`);
  return whole;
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

/** A caller in the format of docs/reference/worker-protocol.md. */
export interface CallerFrame {
  name: string;
  proof: string;
  claims?: Record<string, unknown>;
  through?: string;
  on_behalf?: boolean;
}

/** A call as docs/reference/worker-protocol.md has it: type, name, request, time, random number, and more. */
export type CallFrame = [
  type: string,
  name: string,
  request: any,
  now: number,
  random: number,
  extra: Record<string, any>,
  caller?: CallerFrame | number, // a number: that of the errand's call at this place
];

/** The bounds of an entity's logs, by name. */
export type LogBounds = Record<string, [first: number, next: number]>;

/** An errand as docs/reference/worker-protocol.md has it. */
export type ErrandFrame = [
  number: number,
  kind: string,
  id: string,
  state: Record<string, unknown> | null,
  version: number,
  again: boolean,
  calls: CallFrame[],
  bounds?: LogBounds,
];
