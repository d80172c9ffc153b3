/** The fields that tell programs why a call failed, so that none has to read its message. */

/** The reasons in the order of their numbers in `proto/rpc.proto`, from 1. */
export const REASONS = [
  "APPLICATION",
  "NODE",
  "NO_KIND",
  "NO_METHOD",
  "AWAITS_DEPLOY",
  "ISOLATED",
  "REQUEST_ID_RANGE",
  "RETRY_SAME_ID",
  "FAULT",
  "TIME_LIMIT",
  "CONSTRAINT",
  "BUSY",
] as const;

/** The fields of an error, as HTTP, WebSockets and the worker protocol have them. */
export interface Cause {
  reason?: (typeof REASONS)[number] | undefined;
  execution?: "NOT_STARTED" | "MAY_HAVE_RUN" | undefined;
  refused_by?: string | undefined;
  error_id?: string | undefined;
  application?: { message: string; code?: string | undefined; data?: unknown } | undefined;
}

/** Returns the known fields of an error that a node has sent. Missing and unknown reasons count as `NODE`. */
export function readCause(sent: Cause | null | undefined): Cause {
  if (sent?.reason === undefined) return { reason: "NODE", execution: "MAY_HAVE_RUN" };
  const { reason, execution, refused_by, error_id, application } = sent;
  return { reason: REASONS.includes(reason) ? reason : "NODE", execution, refused_by, error_id, application };
}
