/**
 * Decodes the node's frames into named values. No other module knows the positions in docs/reference/worker-protocol.md.
 *
 * Trailing elements that the node omits get their defaults. Unknown messages, keys and elements are ignored.
 * A number that JavaScript cannot hold, such as 1e999, costs only the call or answer that contains it.
 */
import type { Cause } from "../../causes.ts";
import { defined } from "../../errors.ts";
import { hasInfinity, isReady, readCarefully } from "../../values.ts";
import type { Key } from "../collections/field.ts";
import type { GivenUp } from "../entity.ts";
import type { State } from "../fields.ts";

/** A message from a node, or from the world of a test (sdk/testkit/remote.h). */
export type Message =
  | { type: "welcome"; features: ReadonlySet<string>; timeout?: number }
  | { type: "refused"; reason: string }
  | { type: "ping" | "leave" | "declined" }
  | { type: "reload" | "spare"; timeout: number }
  | { type: "do"; invocations: Invocation[] }
  | { type: "run"; runs: Run[] }
  | { type: "answer"; answers: Answer[] }
  | { type: "cancel" | "overdue" | "saved" | "exit"; numbers: number[] }
  | { type: "wake"; now: number }
  | { type: "task"; messages: Message[] }
  | { type: "result"; value: unknown }
  | { type: "error" | "mistake" | "logged"; text: string };

/** An entity's state and its next calls. */
export interface Invocation {
  readonly number: number;
  readonly kind: string;
  readonly id: string;
  readonly state: State | null;
  readonly version: number;
  readonly again: boolean;
  readonly calls: readonly InvocationCall[];
  /** The bounds of the entity's logs, if its kind has collections. */
  readonly logs: LogBounds | undefined;
  /** Absent if there is only one call. */
  readonly room: RoomFrame | undefined;
}

/** The amounts that the node will certainly accept from an invocation's calls together. */
export interface RoomFrame {
  state: number;
  sends: number;
  reminders: number;
  plan_bytes: number;
  name_bytes: number;
  timers: number;
  deferred: number;
  letter_bytes: number;
  entry_bytes: number;
  /** Methods that accept any message, as `kind.method`. */
  to: readonly string[];
}

/** The bounds of an entity's logs, by name. */
export type LogBounds = ReadonlyMap<string, { readonly first: number; readonly next: number }>;

/** One call of an invocation. */
export interface InvocationCall {
  /** A call type of the protocol, or {@link UNREADABLE}. */
  type: string;
  name: string;
  readonly request: any;
  readonly now: number;
  readonly random: number;
  readonly extra: Extra;
  /** Calls that refer to the same caller share one object. */
  readonly caller: Identity | undefined;
}

/** The members that only some calls have. */
export interface Extra {
  readonly again?: boolean;
  readonly joins?: boolean;
  /** The entity has no state, and gets one only if the call changes the defaults. */
  readonly absent?: boolean;
  readonly transaction?: boolean;
  /** Present if the call needs a role. A pair is the node's verdict on the roles inherited from a parent. */
  readonly access?: true | readonly [parent: string, allows: boolean];
  /** The node wants the caller's roles with each `ask` and `also`. */
  readonly pass_roles?: boolean;
  /** The call is a durable message. */
  readonly message?: boolean;
  readonly trace?: string;
  /** Replaces `trace` if the call starts a new trace. */
  readonly link?: string;
  readonly via?: string;
  readonly sender?: string;
  readonly left_ms?: number;
  readonly due_ms?: number;
  readonly missed?: number | null;
  /** Present if the request is a task's outcome. */
  readonly task?: unknown;
  /** Of a failed task. */
  readonly cause?: Cause;
  // The recipient of a failed send, and its error.
  readonly kind?: string;
  readonly id?: string;
  readonly status?: string;
  readonly text?: string;
}

/** A caller as the node describes it. */
export interface Identity {
  readonly name: string;
  readonly proof: string;
  readonly claims?: Record<string, unknown>;
  readonly through?: string;
  readonly on_behalf?: boolean;
}

/** The order to start an attempt of a task. */
export interface Run {
  readonly number: number;
  readonly name: string;
  readonly label: string;
  readonly key: string;
  readonly attempt: number;
  /** The entity that started the task, as `kind/id`. */
  readonly entity: string;
  readonly input: unknown;
  readonly resumed: any;
  readonly trace?: string | undefined;
  readonly caller: Identity | undefined;
}

/** The node's response to a call of an entity, or to a read of entries. */
export interface Answer {
  readonly number: number;
  readonly status: string;
  /** An error message, unless the status is `"OK"`. */
  readonly reply: unknown;
  readonly cause: Cause | undefined;
}

/** The reply to a read of entries. */
export interface Page {
  readonly rows: Row[];
  readonly truncated: boolean;
}

/** An entry, with the state version that wrote it. */
export interface Row {
  readonly key: Key;
  readonly value: unknown;
  readonly version: number;
}

/** A call on the wire. A number as the caller refers to the invocation's call at that index. */
export type CallFrame = [
  type: string,
  name: string,
  request: any,
  now: number,
  random: number,
  extra?: Extra,
  caller?: Identity | number,
];

/** An invocation on the wire. */
export type InvocationFrame = [
  number: number,
  kind: string,
  id: string,
  state: State | null,
  version: number,
  again: boolean,
  calls: CallFrame[],
  logs?: Record<string, [first: number, next: number]> | null,
  room?: RoomFrame,
];

type RunFrame = [
  number: number,
  task: Omit<Run, "number" | "entity" | "caller"> & { kind: string; id: string },
  caller?: Identity,
];
type AnswerFrame = [number: number, status: string, reply: unknown, cause?: Cause];
type RowFrame = [key: Key, value: unknown, version: number];

/** Replaces the type of a call that cannot run. Its name becomes the reason. */
export const UNREADABLE = "unreadable";
const TOO_LARGE = "a number is too large for JavaScript";
const UNREADABLE_REPLY: Cause = { reason: "NODE", execution: "MAY_HAVE_RUN" };
const NO_EXTRA: Extra = {};

/** Returns the known messages of a frame. */
export function decodeFrame(text: string): Message[] {
  const parsed = JSON.parse(text) as Record<string, unknown>;
  return isReady(parsed, text)
    ? decodeMessages(parsed, false)
    : decodeMessages(readCarefully(text) as Record<string, unknown>, true);
}

function decodeMessages(frame: Record<string, unknown>, mayOverflow: boolean): Message[] {
  const messages: Message[] = [];
  for (const name in frame) {
    const message = decodeMessage(name, frame[name], mayOverflow);
    if (message !== undefined) messages.push(message);
  }
  return messages;
}

function decodeMessage(type: string, body: any, mayOverflow: boolean): Message | undefined {
  switch (type) {
    case "do": {
      const invocations = (body as InvocationFrame[]).map(decodeInvocation);
      if (mayOverflow) invocations.forEach(refuseOverflows);
      return { type, invocations };
    }
    case "answer":
      return { type, answers: (body as AnswerFrame[]).map((answer) => decodeAnswer(answer, mayOverflow)) };
    case "run":
      return { type, runs: (body as RunFrame[]).map(decodeRun) };
    case "cancel":
    case "overdue":
    case "saved":
    case "exit":
      return { type, numbers: body };
    case "ping":
    case "leave":
    case "declined":
      return { type };
    case "welcome":
      return { type, features: new Set(body.features), ...(body.timeout_ms && { timeout: body.timeout_ms }) };
    case "refused":
      return { type, reason: typeof body === "string" ? body : JSON.stringify(body) };
    case "reload":
    case "spare":
      return { type, timeout: body[0] };
    case "wake":
      return { type, now: body[0] };
    case "task":
      return { type, messages: decodeMessages(body, mayOverflow) };
    case "result":
      return { type, value: body };
    case "error":
    case "mistake":
    case "logged":
      return { type, text: body };
    default:
      return undefined;
  }
}

/** Decodes an element of `do`. Invocations and calls are read by index, which is faster than destructuring. */
export function decodeInvocation(frame: InvocationFrame): Invocation {
  return {
    number: frame[0],
    kind: frame[1],
    id: frame[2],
    state: frame[3],
    version: frame[4],
    again: frame[5],
    calls: frame[6].map(decodeCall),
    logs: decodeLogs(frame[7]),
    room: frame[8],
  };
}

function decodeLogs(logs: InvocationFrame[7]): LogBounds | undefined {
  return logs ? new Map(Object.entries(logs).map(([name, [first, next]]) => [name, { first, next }])) : undefined;
}

function decodeCall(frame: CallFrame, _: number, calls: readonly CallFrame[]): InvocationCall {
  const caller = typeof frame[6] === "number" ? calls[frame[6]]?.[6] : frame[6];
  return {
    type: frame[0],
    name: frame[1],
    request: frame[2],
    now: frame[3],
    random: frame[4],
    extra: frame[5] ?? NO_EXTRA,
    caller: typeof caller === "number" ? undefined : (caller ?? undefined),
  };
}

function decodeRun([number, { name, label, key, attempt, kind, id, input, resumed, trace }, caller]: RunFrame): Run {
  return {
    number,
    name,
    label,
    key,
    attempt,
    entity: `${kind}/${id}`,
    input,
    resumed,
    caller: caller ?? undefined,
    ...defined({ trace }),
  };
}

function decodeAnswer([number, status, reply, cause]: AnswerFrame, mayOverflow: boolean): Answer {
  return mayOverflow && hasInfinity(reply)
    ? {
        number,
        status: "INVALID_ARGUMENT",
        reply: `the call was executed, but in its reply ${TOO_LARGE}`,
        cause: UNREADABLE_REPLY,
      }
    : { number, status, reply, cause: status === "OK" ? undefined : cause };
}

/** Decodes the reply of an answer to a read. Only the one who asked knows that it is a page. */
export function decodePage(reply: unknown): Page {
  const { entries, truncated = false } = reply as { entries: RowFrame[]; truncated?: boolean };
  return { rows: entries.map(([key, value, version]) => ({ key, value, version })), truncated };
}

/** Decodes the result of a world's command that waits for a call. */
export function decodeEnding([status, reply, cause]: [string, any, Cause?]) {
  return { status, reply, cause };
}

/** Returns the argument of `onGivenUp` for a `sent` call. */
export function decodeGivenUp({ name, request: sent, extra }: InvocationCall): GivenUp {
  const { request, cause } = (sent ?? {}) as { request?: unknown; cause?: Cause };
  const { code, data } = cause?.application ?? {};
  const { kind, id, status, text } = extra;
  return { kind, id, status, text, method: name, ...defined({ request: request ?? undefined, code, data }) } as GivenUp;
}

/** Converts a task's outcome, in place, to the argument of its `done` method. */
export function decodeOutcome(outcome: { input: unknown; result: unknown; error?: object }, { cause }: Extra): void {
  const { code, data } = cause?.application ?? {};
  outcome.input ??= undefined;
  outcome.result ??= undefined;
  if (outcome.error) Object.assign(outcome.error, defined({ code, data }));
}

function refuseOverflows({ state, calls }: Invocation): void {
  if (hasInfinity(state)) markUnreadable(calls, `in the state, ${TOO_LARGE}`);
  for (const call of calls) if (hasInfinity(call.request)) markUnreadable([call], TOO_LARGE);
}

/** Marks calls that cannot run, with the reason. */
export function markUnreadable(calls: readonly InvocationCall[], why: string): void {
  for (const call of calls) Object.assign(call, { type: UNREADABLE, name: why });
}
