/** Finds the application's OpenTelemetry provider. Without one, tracing costs a call one look at a global. */
import type * as Otel from "@opentelemetry/api";
import { shared } from "../shared.ts";

/** The module `@opentelemetry/api`. The declarations of this package do not depend on its types. */
export interface TraceApi {
  readonly trace: object;
  readonly context: object;
  readonly SpanKind: object;
  readonly SpanStatusCode: object;
}

// Every 1.x copy of the API registers the provider here.
const REGISTRY = Symbol.for("opentelemetry.js.api.1");

/**
 * Gives Troupe the OpenTelemetry API where it cannot import the package itself: in bundles and browsers.
 *
 * ```ts
 * import * as api from "@opentelemetry/api";
 * traceWith(api);
 * ```
 */
export function traceWith(api: TraceApi): void {
  const { trace, context, SpanKind, SpanStatusCode } = Object(api) as Partial<typeof Otel>;
  if (!trace || !context || !SpanKind || !SpanStatusCode)
    throw new TypeError('traceWith expects the whole module: `import * as api from "@opentelemetry/api"`');
  shared.otel = api;
}

/** Returns the registered tracer provider, if any. */
export function registeredProvider(): object | undefined {
  return (globalThis as Record<symbol, { trace?: object } | undefined>)[REGISTRY]?.trace;
}

/** Returns the API if it is known and has a provider. */
export function givenApi(): TraceApi | undefined {
  return registeredProvider() && (shared.otel as TraceApi | undefined);
}
