/** Options of calls that only pages have. */
import type { CallOptions } from "../types.ts";

/** Call options for the browser client. */
export interface PageCallOptions extends CallOptions {
  /** Disables retries. Useful for pages that poll and need to show a failure immediately. */
  once?: boolean;
  /** Called before each retry with the reason for the failure. */
  retrying?: (why: string) => void;
}
