/** Options of calls that only pages have. */
import type { CallOptions } from "../types.ts";

/** Options of a call from a page. */
export interface PageCallOptions extends CallOptions {
  /** Asks only once, in a page that asks again anyway, and wants to tell at once that nobody answers. */
  once?: boolean;
  /** Told before each attempt but the first, with what went wrong. */
  retrying?: (why: string) => void;
}
