// With BENCH_SAMPLING, registers a provider that samples that share of the traces. The exporter only counts.
import * as api from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import * as sdk from "@opentelemetry/sdk-trace";
import { traceWith } from "troupe";

export const exported = { spans: 0 };

const exporter = {
  export(spans, done) {
    exported.spans += spans.length;
    done({ code: 0 });
  },
  shutdown: () => Promise.resolve(),
};

if (process.env.BENCH_SAMPLING) {
  const root = new sdk.TraceIdRatioBasedSampler(Number(process.env.BENCH_SAMPLING));
  const spanProcessors = [new sdk.BatchSpanProcessor({ exporter, scheduledDelayMillis: 100 })];
  const sampler = new sdk.ParentBasedSampler({ root });
  api.context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  api.trace.setGlobalTracerProvider(new sdk.TracerProvider({ sampler, spanProcessors }));
  traceWith(api);
}
