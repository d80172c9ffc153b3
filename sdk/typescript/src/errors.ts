import { type Cause, readCause } from "./causes.ts";
import { checkOptionsIfObject } from "./options/check.ts";
import { REFUSAL } from "./options/clients.ts";
import { write } from "./values.ts";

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

/** The application's own additions to a refusal. They reach the caller as members of its error. */
export interface RefusalOptions {
  /** A code for programs, such as `"sold_out"`, of 1 to 64 bytes. */
  code?: string | undefined;
  /** Any value that a reply can have, of up to 2,048 bytes as JSON. */
  data?: unknown;
}

// The SDK reads only hidden members, since a subclass may have given the public ones another meaning. Every copy of
// this package in a process knows the symbols.
const GIVEN = Symbol.for("troupe.given");
const CAUSE = Symbol.for("troupe.cause");

/* eslint-disable @typescript-eslint/no-unsafe-declaration-merging, @typescript-eslint/no-empty-object-type --
   A subclass may declare the members of a mapped type in its own way, and needs no `override` for them. */
export interface Refused extends Partial<Record<"code" | "data" | "reason" | "applicationMessage" | "errorId", any>> {}

/**
 * An error that a handler throws to reject a call, and that the caller receives.
 *
 * ```ts
 * if (this.booked[seat]) throw alreadyExists(`seat ${seat} is taken`);
 * if (this.free === 0) throw failedPrecondition("sold out", { code: "sold_out", data: { next } });
 * ```
 *
 * The caller's error has these members where they apply:
 *
 * - `code` and `data`: as the handler gave them.
 * - `applicationMessage`: the handler's own text, without the additions that `message` may have.
 * - `reason`: `"APPLICATION"` for a handler's refusal, `"FAULT"` for a bug in a handler, or one of the node's reasons.
 * - `errorId`: the ID under which the node has logged a message that it hides from end users.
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

  /** Creates an error. `text` is the message for the caller. A `code` or `data` that cannot be sent is dropped. */
  constructor(status: Status, text = "", options?: RefusalOptions) {
    super(text);
    this.status = status;
    checkOptionsIfObject(REFUSAL, options);
    const { code, data } = options ?? {};
    if (code === undefined && data === undefined) return;
    hide(this, GIVEN, encode(code, data));
    Object.assign(this, defined({ code, data }));
  }
}

/** A refusal's code, and its data as JSON. `dropped` says why either cannot be sent. */
interface Given {
  code?: string;
  json?: string;
  dropped?: { code?: string; data?: string };
}

function encode(code: unknown, data: unknown): Given {
  const given: Given = {};
  if (typeof code === "string") given.code = code;
  else if (code !== undefined && code !== null) given.dropped = { code: "the code of a refusal must be a string" };
  try {
    if (data !== undefined) given.json = write(data, "the data of a refusal");
  } catch (error) {
    given.dropped = { ...given.dropped, data: error instanceof Error ? error.message : "the data of a refusal throws" };
  }
  return given;
}

function hide(error: Error, key: string | symbol, value: unknown): void {
  Object.defineProperty(error, key, { value, writable: true, configurable: true });
}

/** Returns the members that are not `undefined`. */
export function defined<T extends object>(members: T): Partial<T> {
  return Object.fromEntries(Object.entries(members).filter(([, value]) => value !== undefined)) as Partial<T>;
}

/** Returns the error for a node's status, text and cause. */
export function receivedRefusal(status: Status, text: string, sent?: Cause | null): Refused {
  const cause = readCause(sent);
  const { reason, application, refused_by: refusedBy, error_id: errorId } = cause;
  const error = new Refused(status, text);
  Object.assign(error, defined({ code: application?.code, data: application?.data, refusedBy, errorId }));
  // Like `message`, these are not enumerable, so the error still equals one with the same status and text.
  for (const [name, value] of Object.entries(defined({ reason, applicationMessage: application?.message })))
    hide(error, name, value);
  hide(error, CAUSE, cause);
  return error;
}

/** Returns the cause of an error that has come from a node. */
export function causeOf(error: Error): Cause | undefined {
  return Reflect.get(error, CAUSE);
}

/** Returns the code, and the data as JSON, that were passed to the constructor of a refusal. */
export function givenTo(error: Error): Given | undefined {
  return Reflect.get(error, GIVEN);
}

/** No reply arrived before the deadline. */
export class Unanswered extends Error {
  override readonly name = "Unanswered";
  /**
   * If `true`, the call may have taken effect: read the state before calling again. If `false`, the call did not change
   * the entity.
   */
  readonly maybeExecuted: boolean;
  /** In a browser: the ID of the last error whose message a node has hidden, if there was one. */
  declare readonly errorId?: string;

  /** Creates an error. `text` explains why no reply arrived. `cause` is the handler's refusal of an earlier attempt. */
  constructor(text = "", maybeExecuted = true, cause?: Refused) {
    super(text, cause && { cause });
    this.maybeExecuted = maybeExecuted;
  }
}

/** The request is invalid, regardless of the state. */
export const invalidArgument = (text?: string, options?: RefusalOptions) =>
  new Refused("INVALID_ARGUMENT", text, options);
/** The requested item does not exist. */
export const notFound = (text?: string, options?: RefusalOptions) => new Refused("NOT_FOUND", text, options);
/** The item to be created already exists. */
export const alreadyExists = (text?: string, options?: RefusalOptions) => new Refused("ALREADY_EXISTS", text, options);
/** The caller does not have permission. */
export const permissionDenied = (text?: string, options?: RefusalOptions) =>
  new Refused("PERMISSION_DENIED", text, options);
/** The current state does not allow the operation. */
export const failedPrecondition = (text?: string, options?: RefusalOptions) =>
  new Refused("FAILED_PRECONDITION", text, options);
/** A value is outside the valid range. */
export const outOfRange = (text?: string, options?: RefusalOptions) => new Refused("OUT_OF_RANGE", text, options);
/** A limit was reached. */
export const resourceExhausted = (text?: string, options?: RefusalOptions) =>
  new Refused("RESOURCE_EXHAUSTED", text, options);
/** The call conflicted with a concurrent operation. Retry it. */
export const aborted = (text?: string, options?: RefusalOptions) => new Refused("ABORTED", text, options);
/** The service is temporarily unavailable. Retry later. */
export const unavailable = (text?: string, options?: RefusalOptions) => new Refused("UNAVAILABLE", text, options);
