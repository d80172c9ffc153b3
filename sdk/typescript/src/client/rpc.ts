/**
 * The messages between a client and a node: those of `proto/rpc.proto`, and of `proto/status.proto` what a client has
 * to know of a node. docs/reference/wire-protocol.md tells how they travel.
 */
import { type Cause, REASONS } from "../causes.ts";
import { read as readJson } from "../values.ts";
import { Malformed, NOTHING, Reader, Writer } from "./wire.ts";

export const FRAME_BYTES_MAX = 32 << 20;
/** Of a request, beside its calls. */
export const HEAD_BYTES_MAX = 19_456;
export const USER_BYTES_MAX = 255;
export const TIMEOUT_MS_MAX = 3_600_000;
export const SEQUENCE_COUNTER_BITS = 20n;

/** How a call ended: gRPC's numbers. */
export const Code = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

const NAMES = Object.keys(Code);

/** Returns the name of a code; of one that later versions may add, its number. */
export function statusOf(code: number): string {
  return NAMES[code] ?? `STATUS_${code}`;
}

const ACK_DURABLE = 2;
const FORMAT_JSON = 1;

// ---- requests ----

/** Writes the fields of a call that say who is to do what. */
export function callHead(kind: string, id: string, method: string): Buffer {
  return new Writer().text(1, kind).text(2, id).text(3, method).finish();
}

/** Writes a call without its request id, which is drawn when it leaves. */
export function callBody(head: Buffer, payload: Buffer, { json = false, ack = 0 }): Buffer {
  const call = new Writer(head.length + payload.length + 16).raw(head);
  if (payload.length > 0) call.bytes(4, payload);
  return call
    .number(6, ack)
    .number(7, json ? FORMAT_JSON : 0)
    .finish();
}

/** Adds a traceparent to a call, if there is one. */
export function withTrace(body: Buffer, trace: string | undefined): Buffer {
  return trace === undefined ? body : new Writer(body.length + 64).raw(body).text(18, trace).finish();
}

/** The fields of a request beside its calls. */
export interface RequestHead {
  timeoutMs: number;
  client: bigint;
  acked: bigint;
  token: string;
  /** In whose name the calls are made; without it, in the client's own. */
  user?: string;
}

/** Writes a request of calls, each with its sequence; 0: it has no request id. `tries` includes this attempt. */
export function requestBody(
  head: RequestHead,
  calls: readonly { body: Buffer; sequence: bigint; tries?: number }[],
): Buffer {
  const room = calls.reduce((sum, call) => sum + call.body.length + 18, 192 + head.token.length);
  const request = new Writer(room).number(1, head.timeoutMs).fixed64(2, head.client).fixed64(6, head.acked);
  if (head.token) request.text(9, head.token);
  if (head.user) request.text(12, head.user);
  const field = head.user ? 17 : 3; // where a node that would pass over the user finds no calls
  for (const { body, sequence, tries = 1 } of calls) {
    const again = tries > 1 ? 1 : 0;
    const size = body.length + (sequence === 0n ? 0 : 9) + 2 * again;
    request
      .varint((field << 3) | 2)
      .varint(size)
      .raw(body)
      .fixed64(5, sequence)
      .number(9, again);
  }
  return request.finish();
}

// ---- replies ----

/** A node's answer to a call. */
export interface Result {
  code: number;
  payload: Buffer;
  message: string;
  version: number;
  ack: number;
  /** An `Owner` as it came; empty if the node that was asked is it. */
  owner: Buffer;
  sequenceFrom: bigint;
  /** Why the call failed. */
  cause: Cause | undefined;
}

/** Returns a result with nothing in it but these. */
export function result(code: number = Code.OK, message = "", cause?: Cause): Result {
  return { code, payload: NOTHING, message, version: 0, ack: 0, owner: NOTHING, sequenceFrom: 0n, cause };
}

const REFUSALS = new Set<number>([
  Code.UNAVAILABLE,
  Code.ABORTED,
  Code.DEADLINE_EXCEEDED,
  Code.RESOURCE_EXHAUSTED,
  Code.FAILED_PRECONDITION,
  Code.DATA_LOSS,
  Code.UNAUTHENTICATED,
]);

/**
 * Says whether this attempt came to nothing, which tells nothing of earlier ones. The codes can be a handler's as
 * well. Then there is a version; or nothing is to be saved, and the answer is durable.
 */
export function isRefusal(of: Result): boolean {
  return of.version === 0 && of.ack !== ACK_DURABLE && REFUSALS.has(of.code) && of.cause?.reason !== "TIME_LIMIT";
}

const NOT_STARTED: Cause = { reason: "NODE", execution: "NOT_STARTED" };
const EXECUTIONS = [undefined, "NOT_STARTED", "MAY_HAVE_RUN"] as const;

/** Reads the results of so many calls. A refusal of the whole request is that of each call. */
export function readReply(message: Buffer, calls: number): Result[] {
  const results: Result[] = [];
  let code: number = Code.OK;
  let why = "";
  for (const of = new Reader(message); of.next();) {
    if (of.field === 1) results.push(readResult(of.bytes()));
    else if (of.field === 2) code = of.number();
    else if (of.field === 3) why = of.text();
  }
  if (code !== Code.OK) return Array.from({ length: calls }, () => result(code, why, NOT_STARTED));
  if (results.length !== calls) throw new Malformed(`got ${results.length} results for ${calls} calls`);
  return results;
}

function readResult(message: Buffer): Result {
  const read = result();
  let cause: Buffer | undefined;
  for (const of = new Reader(message); of.next();) {
    if (of.field === 1) read.code = of.number();
    else if (of.field === 2) read.payload = of.bytes();
    else if (of.field === 3) read.message = of.text();
    else if (of.field === 4) read.version = of.number();
    else if (of.field === 5) read.ack = of.number();
    else if (of.field === 6) read.owner = of.bytes();
    else if (of.field === 7) read.sequenceFrom = of.fixed64();
    else if (of.field === 8) cause = of.bytes();
  }
  if (cause !== undefined) read.cause = readCause(cause, read.message);
  return read;
}

function readCause(message: Buffer, text: string): Cause {
  const cause: Cause = {};
  const application: Cause["application"] = { message: text };
  for (const of = new Reader(message); of.next();) {
    if (of.field === 1) cause.reason = REASONS[of.number() - 1] ?? "NODE";
    else if (of.field === 2) cause.execution = EXECUTIONS[of.number()];
    else if (of.field === 3) cause.refused_by = of.text();
    else if (of.field === 4) cause.error_id = of.text();
    else if (of.field === 5) application.code = of.text();
    else if (of.field === 6) application.data = readJson(of.text());
    else if (of.field === 7) application.message = of.text();
  }
  if (cause.reason === "APPLICATION") cause.application = application;
  return cause;
}

/** The node that owns an entity, and its partition since `epoch`. */
export interface Owner {
  node: string;
  address: string;
  clusterUid: string;
  epoch: number;
  partitions: number;
}

/** Reads who owns an entity, out of a result. */
export function readOwner(message: Buffer): Owner {
  const owner = { node: "", address: "", clusterUid: "", epoch: 0, partitions: 0 };
  for (const of = new Reader(message); of.next();) {
    if (of.field === 1) owner.node = of.text();
    else if (of.field === 2) owner.address = of.text();
    else if (of.field === 3) owner.epoch = of.number();
    else if (of.field === 4) owner.partitions = of.number();
    else if (of.field === 5) owner.clusterUid = of.text();
  }
  return owner;
}

/** A node's name, cluster and state: "serving", "suspended" and so on. All empty: it may not tell us. */
export interface NodeStatus {
  name: string;
  clusterUid: string;
  state: string;
}

/** Reads what `$node` answers to the method `status`. */
export function readStatus(message: Buffer): NodeStatus {
  const status = { name: "", clusterUid: "", state: "" };
  for (const of = new Reader(message); of.next();) {
    if (of.field === 1) status.name = of.text();
    else if (of.field === 4) status.clusterUid = of.text();
    else if (of.field === 6) status.state = of.text();
  }
  return status;
}
