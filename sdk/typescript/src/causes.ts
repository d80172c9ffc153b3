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
  /** Whether an older node has refused the `attempt` parameter. No node sends this member. */
  lacksAttempt?: boolean;
}

const REFUSED_BY = /^([a-z][a-z0-9_]*\/.+?) refused the transaction: /s;
const ID_RANGE =
  /^(?:this request id is (?:older than the entity's|below the client's)|not executed: the request id shows that)/;
const NO_ATTEMPT = /^(?:not executed: )?(?:unknown or duplicate query parameter 'attempt'|"attempt" is not allowed)/;

/** Returns the known fields of an error that a node has sent. Unknown reasons count as `NODE`. */
export function readCause(status: string, text: string, sent: Cause | null | undefined): Cause {
  if (sent?.reason === undefined) return causeOfOlderNode(status, text);
  const { reason, execution, refused_by, error_id, application } = sent;
  return { reason: REASONS.includes(reason) ? reason : "NODE", execution, refused_by, error_id, application };
}

/** Derives the fields for a node that sends none. Only this file decides by the text of an error. */
function causeOfOlderNode(status: string, text: string): Cause {
  if (status === "OUT_OF_RANGE" && ID_RANGE.test(text)) return { reason: "REQUEST_ID_RANGE" };
  if (status === "INVALID_ARGUMENT" && NO_ATTEMPT.test(text)) return { reason: "NODE", lacksAttempt: true };
  return {
    reason: "NODE",
    execution: text.startsWith("not executed") ? "NOT_STARTED" : "MAY_HAVE_RUN",
    refused_by: REFUSED_BY.exec(text)?.[1],
  };
}

/** Returns whether an older node has refused the `traceparent` of a WebSocket's call. It accepts that over HTTP. */
export function refusesTraceparent({ reason, message }: { reason?: unknown; message: string }): boolean {
  return reason === "NODE" && message.startsWith('not executed: "traceparent" is not allowed');
}
