/** Tracing in Node.js, which can import the API automatically, and has to flush before it exits. */
import type * as Otel from "@opentelemetry/api";
import nodeModule from "node:module"; // many bundles have a banner that already declares `createRequire`
import { resolve } from "node:path";
import { shared } from "../shared.ts";
import { givenApi, registeredProvider, type TraceApi } from "./api.ts";

const FLUSH_MS = 4000; // a node kills a worker 5 s after its connection has ended

/** A worker's files. They can find the API where a linked or global copy of this package cannot. */
export const importers: string[] = [];
let hasSearched = false;
let flushing: Promise<void> | undefined;

/** Returns the API if a provider is registered. */
export function installedApi(): TraceApi | undefined {
  if (registeredProvider() === undefined) return undefined;
  if (!hasSearched) importApi();
  return givenApi();
}

function importApi(): void {
  hasSearched = true;
  for (const file of [...importers, import.meta.url, resolve(process.argv[1] ?? "eval")]) {
    if (shared.otel !== undefined) return;
    try {
      const api = nodeModule.createRequire(file)("@opentelemetry/api") as typeof Otel;
      if (api.trace.getTracerProvider() === registeredProvider()) shared.otel = api; // a newer copy ignores the provider
    } catch {
      // The package is optional.
    }
  }
}

/** Exports the finished spans, within a time limit. Never rejects. */
export function flushSpans(): Promise<void> {
  return (flushing ??= flush().finally(() => (flushing = undefined)));
}

async function flush(): Promise<void> {
  type Provider = { getDelegate?(): Provider; forceFlush?(): Promise<void> } | undefined;
  const provider: Provider = registeredProvider();
  if (provider === undefined) return;
  try {
    const done = (provider.getDelegate?.() ?? provider).forceFlush?.();
    await Promise.race([done, new Promise((resolve) => setTimeout(resolve, FLUSH_MS))]);
  } catch (error) {
    process.stderr.write(`troupe: cannot export the last spans: ${String(error)}\n`);
  }
}

/** Ends the process: at once, unless there are spans to export. */
export function exitAfterFlush(code: number): void {
  if (registeredProvider() === undefined) process.exit(code);
  void flushSpans().then(() => process.exit(code));
}
