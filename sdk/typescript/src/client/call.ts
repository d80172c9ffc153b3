/** A call: what it is made of, what becomes of it on its way, and how it ends for the caller. */
import { ACKS } from "../acks.ts";
import { receivedRefusal, Refused, type Unanswered } from "../errors.ts";
import type { Ack, CallOptions } from "../types.ts";
import { read } from "../values.ts";
import type { Span } from "./ids.ts";
import type { Link } from "./link.ts";
import { callBody, Code, FRAME_BYTES_MAX, HEAD_BYTES_MAX, result, statusOf, type Result } from "./rpc.ts";
import type { Target } from "./target.ts";

/**
 * A call, from the caller to the answer. It waits to be sent, flies, is answered or lost, and is perhaps sent again
 * after a pause, until `done`. Its result or its error is there when `onDone` is called.
 */
export class Call {
  readonly target: Target;
  readonly body: Buffer;
  /** In ms, from the moment at which it is put. */
  readonly timeout: number;
  readonly onDone: () => void;
  /** A poll waits for news. It has no request id, as entities remember these for as long, and is sent once. */
  readonly isPoll: boolean;
  /** In whose name it is made; empty: in the client's own. */
  user = "";
  deadline = 0;
  alarm: NodeJS.Timeout | undefined;
  /** The request id, drawn when the call leaves; or before, of the caller's key. */
  span: Span | undefined;
  sequence = 0n;
  tries = 0;
  /** The connection by which it has gone, while there is no answer. */
  flies: Link | undefined;
  /** The latest attempt has been answered, and `result` is that answer. */
  answered = false;
  /** An attempt may have been executed, and nobody could tell since. */
  unknown = false;
  /** An attempt may have reached the entity, so the call has to keep its id. */
  keepsId = false;
  /** The call has been repeated for a token that was refused. */
  renewed = false;
  done = false;
  result: Result = result();
  /** The latest attempt that the application has refused. */
  refusal: Result | undefined;
  error: Unanswered | undefined;

  constructor(target: Target, body: Buffer, timeout: number, onDone: () => void, isPoll = false) {
    this.target = target;
    this.body = body;
    this.timeout = timeout;
    this.onDone = onDone;
    this.isPoll = isPoll;
  }
}

/** Returns a call with JSON as the core sends it. Throws `Refused` if no node would take it. */
export function bodyOf(target: Target, request: string, ack: Ack): Buffer {
  return checkSize(target, callBody(target.head, Buffer.from(request), { json: true, ack: ACKS.indexOf(ack) }));
}

/** Returns the body of a call. Throws `Refused` if no frame has room for it. */
export function checkSize(target: Target, body: Buffer): Buffer {
  if (body.length > FRAME_BYTES_MAX - HEAD_BYTES_MAX)
    throw new Refused(
      "RESOURCE_EXHAUSTED",
      `${target}: the request is ${body.length >> 20} MiB of JSON; the limit is 32 MiB`,
    );
  return body;
}

/** Returns the value of the reply, or throws what there is instead. */
export function answerOf(call: Call, options: CallOptions = {}): unknown {
  return valueOf(payloadOf(call, options));
}

/** Returns the payload of the reply and reports its ack level and warning, or throws the call's error. */
export function payloadOf(call: Call, { onAck, onWarning = console.warn }: CallOptions): Buffer {
  if (call.error) throw call.error;
  const { code, message, payload, ack } = call.result;
  if (code !== Code.OK) {
    const error = errorOf(call.result);
    if (call.refusal !== undefined && call.refusal !== call.result) error.cause = errorOf(call.refusal);
    throw error;
  }
  onAck?.(ACKS[ack] ?? "durable");
  if (message) onWarning(message);
  return payload;
}

/** Returns the error for a result that is not OK. */
export function errorOf({ code, message, cause }: Result): Refused {
  return receivedRefusal(statusOf(code), message, cause);
}

/** Parses the JSON of a reply. */
export function valueOf(payload: Buffer): unknown {
  if (payload.length === 0) return undefined;
  try {
    return read(payload.toString());
  } catch (error) {
    throw new Refused("INTERNAL", `the call was executed, but its reply is not JSON: ${String(error)}`);
  }
}
