/**
 * Turns a prefix into the exclusive bounds that the node reads by. Keys have a maximum length, so there is a greatest key
 * below all those with the prefix, and a least key above them.
 */
import type { Bounds } from "./field.ts";

/** The greatest characters of 0 to 4 bytes in UTF-8. */
const GREATEST = ["", "\x7f", "\u07ff", "\uffff", "\u{10ffff}"] as const;

/** Returns the bounds of exactly those keys, of up to `bytesMax` bytes, that start with a well-formed prefix. */
export function prefixBounds(prefix: string, bytesMax: number): Bounds {
  const points = Array.from(prefix, (character) => character.codePointAt(0)!);
  return { after: keyBelow(points, bytesMax), before: keyAbove(points, bytesMax) };
}

function keyBelow(points: readonly number[], bytesMax: number): string | null {
  const last = points.at(-1);
  if (last === undefined) return null;
  const start = String.fromCodePoint(...points.slice(0, -1));
  if (last === 0) return start;
  const lower = start + String.fromCodePoint(last === 0xe000 ? 0xd7ff : last - 1); // skips the surrogates
  const room = bytesMax - Buffer.byteLength(lower);
  return lower + GREATEST[4].repeat(room >> 2) + GREATEST[room % 4];
}

function keyAbove(points: readonly number[], bytesMax: number): string | null {
  for (let i = points.length - 1; i >= 0; i--) {
    const last = points[i]!;
    if (last === 0x10ffff) continue;
    const higher = String.fromCodePoint(...points.slice(0, i), last === 0xd7ff ? 0xe000 : last + 1);
    if (Buffer.byteLength(higher) <= bytesMax) return higher;
  }
  return null;
}
