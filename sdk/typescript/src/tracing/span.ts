/** The spans of clients and workers, and their W3C `traceparent`. */
import type * as Otel from "@opentelemetry/api";
import { Refused } from "../errors.ts";
import { describeThrown } from "../thrown.ts";
import type { TraceApi } from "./api.ts";

const TRACEPARENT = /^(?!ff)[\da-f]{2}-(?!0{32})[\da-f]{32}-(?!0{16})[\da-f]{16}-[\da-f]{2}$/;

/** The options of a new span. Without `parent`, a client's span is a child of the active span, and a worker's is a root. */
interface Start {
  readonly name: string;
  readonly kind: "SERVER" | "CLIENT" | "CONSUMER";
  readonly attributes: Record<string, string | undefined>;
  readonly parent: string | undefined;
  readonly link?: string | undefined;
}

/** Returns a valid traceparent. An invalid one is ignored, as the standard says, since it usually comes from a header. */
export function validTrace(text: unknown): string | undefined {
  return typeof text === "string" && TRACEPARENT.test(text) ? text : undefined;
}

/** Returns the parts of a valid traceparent. */
export function parseTrace(text: string) {
  const traceFlags = parseInt(text.slice(53, 55), 16);
  return { traceId: text.slice(3, 35), spanId: text.slice(36, 52), traceFlags, isRemote: true };
}

/** An open span. */
export class Span {
  /** Undefined if the provider gives no IDs, as while it suppresses tracing. */
  readonly traceparent: string | undefined;
  readonly #api: typeof Otel;
  readonly #span: Otel.Span;
  readonly #context: Otel.Context;

  constructor(api: TraceApi, { name, kind, attributes, parent, link }: Start) {
    const { trace, context, SpanKind } = (this.#api = api as typeof Otel);
    let outer = context.active();
    if (parent !== undefined) outer = trace.setSpanContext(outer, parseTrace(parent));
    else if (kind !== "CLIENT") outer = trace.deleteSpan(outer);
    const links = link === undefined ? [] : [{ context: parseTrace(link) }];
    this.#span = trace.getTracer("troupe").startSpan(name, { kind: SpanKind[kind], attributes, links }, outer);
    this.#context = trace.setSpan(outer, this.#span);
    const { traceId, spanId, traceFlags } = this.#span.spanContext();
    this.traceparent = validTrace(`00-${traceId}-${spanId}-0${traceFlags & 3}`);
  }

  /** Runs a function with this span as the active one. */
  within<T>(run: () => T): T {
    return this.#api.context.with(this.#context, run);
  }

  /** Records a status other than OK, which need not be an error. */
  setStatus(status: string): void {
    this.#span.setAttribute("troupe.status", status);
  }

  /** Marks the span as failed. */
  fail(thrown: unknown): void {
    const stack = describeThrown(thrown);
    const { name, message, code }: { name: string; message: string; code?: string } =
      thrown instanceof Error ? thrown : { name: typeof thrown, message: `${stack} was thrown` };
    this.#span.recordException({ name, message, stack, ...(code && { code }) });
    this.#span.setStatus({ code: this.#api.SpanStatusCode.ERROR, message });
  }

  end(): void {
    this.#span.end();
  }
}

export type CallName = readonly [entity: string, method: string];

/** Makes a client's call, with all its attempts, in one span. `send` gets the context for the node. */
export async function tracedCall<T>(
  api: TraceApi | undefined,
  [entity, method]: CallName,
  given: unknown,
  send: (traceparent: string | undefined) => Promise<T>,
): Promise<T> {
  const parent = validTrace(given);
  if (api === undefined) return await send(parent);
  const kind = entity.split("/", 1)[0]!;
  const attributes = { "troupe.id": method === "$query" ? undefined : entity.slice(kind.length + 1) };
  const span = new Span(api, { name: `${kind}.${method}`, kind: "CLIENT", attributes, parent });
  try {
    return await send(span.traceparent ?? parent);
  } catch (error) {
    if (error instanceof Refused) span.setStatus(error.status);
    if (!(error instanceof Refused && error.reason === "APPLICATION")) span.fail(error);
    throw error;
  } finally {
    span.end();
  }
}
