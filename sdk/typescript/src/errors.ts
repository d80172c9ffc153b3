import { splitRefusal } from "./refusal.ts";

/** The status codes of failed calls. Newer nodes may return others. */
export type Status =
  | "ABORTED"
  | "ALREADY_EXISTS"
  | "CANCELLED"
  | "DATA_LOSS"
  | "DEADLINE_EXCEEDED"
  | "FAILED_PRECONDITION"
  | "INTERNAL"
  | "INVALID_ARGUMENT"
  | "NOT_FOUND"
  | "OUT_OF_RANGE"
  | "PERMISSION_DENIED"
  | "RESOURCE_EXHAUSTED"
  | "UNAUTHENTICATED"
  | "UNAVAILABLE"
  | "UNIMPLEMENTED"
  | "UNKNOWN"
  | (string & {});

/**
 * An error that a handler throws to reject a call, and that the caller receives.
 *
 * ```ts
 * if (this.booked[seat]) throw alreadyExists(`seat ${seat} is taken`);
 * ```
 *
 * For `UNAVAILABLE`, `DEADLINE_EXCEEDED` and `UNKNOWN`, the message states whether the call may have been executed.
 */
export class Refused extends Error {
  override readonly name = "Refused";
  /** The status code, such as `"NOT_FOUND"`. */
  readonly status: Status;
  /**
   * The entity that refused a transaction, such as `"wallet/ann"`. Absent for other errors, including those of the
   * handler that called `also`.
   */
  declare readonly refusedBy?: string;

  /** Creates an error. `text` is the message for the caller. */
  constructor(status: Status, text = "") {
    super(text);
    this.status = status;
    const refusal = splitRefusal(this.message);
    if (refusal) this.refusedBy = refusal[0];
  }
}

/** No reply arrived before the deadline. */
export class Unanswered extends Error {
  override readonly name = "Unanswered";
  /**
   * If `true`, the call may have taken effect: read the state before calling again. If `false`, the call did not change
   * the entity.
   */
  readonly maybeExecuted: boolean;

  /** Creates an error. `text` explains why no reply arrived. */
  constructor(text = "", maybeExecuted = true) {
    super(text);
    this.maybeExecuted = maybeExecuted;
  }
}

/** The request is invalid, regardless of the state. */
export const invalidArgument = (text?: string) => new Refused("INVALID_ARGUMENT", text);
/** The requested item does not exist. */
export const notFound = (text?: string) => new Refused("NOT_FOUND", text);
/** The item to be created already exists. */
export const alreadyExists = (text?: string) => new Refused("ALREADY_EXISTS", text);
/** The caller does not have permission. */
export const permissionDenied = (text?: string) => new Refused("PERMISSION_DENIED", text);
/** The current state does not allow the operation. */
export const failedPrecondition = (text?: string) => new Refused("FAILED_PRECONDITION", text);
/** A value is outside the valid range. */
export const outOfRange = (text?: string) => new Refused("OUT_OF_RANGE", text);
/** A limit was reached. */
export const resourceExhausted = (text?: string) => new Refused("RESOURCE_EXHAUSTED", text);
/** The call conflicted with a concurrent operation. Retry it. */
export const aborted = (text?: string) => new Refused("ABORTED", text);
/** The service is temporarily unavailable. Retry later. */
export const unavailable = (text?: string) => new Refused("UNAVAILABLE", text);
