/** Tracing in Node.js, which can import the API automatically. */
import type * as Otel from "@opentelemetry/api";
import nodeModule from "node:module"; // many bundles have a banner that already declares `createRequire`
import { resolve } from "node:path";
import { shared } from "../shared.ts";
import { givenApi, registeredProvider, type TraceApi } from "./api.ts";

/** A worker's files. They can find the API where a linked or global copy of this package cannot. */
export const importers: string[] = [];
let hasSearched = false;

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
