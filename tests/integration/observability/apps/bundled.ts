/** The entry point of a bundle with its own copies of Troupe and OpenTelemetry. */
import * as api from "@opentelemetry/api";
import { traceWith } from "troupe";

export * from "./hops.js";
traceWith(api);
