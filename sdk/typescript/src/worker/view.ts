/** Encodes the result of an entity's `view`. */
import { write } from "../values.ts";

const VIEW_BYTES_MAX = 64 << 10;

/** Returns a view as JSON. Throws if it cannot be encoded, or is too large. */
export function writeView(view: unknown, className: string): string {
  const text = write(view, `${className}.view's result`);
  const bytes = 3 * text.length <= VIEW_BYTES_MAX ? text.length : Buffer.byteLength(text);
  if (bytes <= VIEW_BYTES_MAX) return text;
  throw new RangeError(
    `${className}.view's result has ${bytes} bytes; the limit is ${VIEW_BYTES_MAX}. Show a summary, and publish the changes as events`,
  );
}
