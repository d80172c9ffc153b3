/**
 * One run of a method, hook or task, as logs, middleware and traces see it.
 *
 * The span is the built-in, outermost layer. It stays open until the result is written, because that can fail too.
 */
import { AsyncResource } from "node:async_hooks";
import type { TraceApi } from "../tracing/api.ts";
import { parseTrace, Span } from "../tracing/span.ts";
import { callerOf } from "../worker/caller.ts";
import { awaitAtExit } from "../worker/exit.ts";
import { whole } from "../worker/faults.ts";
import { writeLine } from "../worker/frames.ts";
import type { Identity } from "../worker/protocol/messages.ts";
import { isRefusal } from "../worker/refusals.ts";
import type { CallInfo, Layers } from "./api.ts";
import { isPromise, nest } from "./nesting.ts";

/** A run as the node describes it. */
interface Facts extends Omit<CallInfo, "entity" | "caller" | "traceId" | "spanId"> {
  readonly caller: Identity | undefined;
  readonly link: string | undefined;
}

const AWAITED = ["call", "ask", "also"];

export class Observation {
  readonly #facts: Facts;
  readonly #layers: Layers;
  #info: CallInfo | undefined;
  #span: Span | undefined;
  #scope: AsyncResource | undefined; // the async context inside the layers
  #interrupt: ((why: unknown) => void) | undefined; // rejects the pending promise of `next`
  #hasReported = false;
  #isOver = false;

  constructor(facts: Facts, layers: Layers) {
    this.#facts = facts;
    this.#layers = layers;
  }

  get info(): CallInfo {
    if (this.#info !== undefined) return this.#info;
    const { kind, id, method, via, request, sender, again } = this.#facts;
    const trace = this.#span?.traceparent ?? this.#facts.trace;
    const { traceId, spanId } = trace === undefined ? {} : parseTrace(trace);
    const [entity, caller] = [`${kind}/${id}`, callerOf(this.#facts.caller)];
    return (this.#info = { kind, id, entity, method, via, request, caller, sender, trace, traceId, spanId, again });
  }

  /** The traceparent for the run's effects. Undefined if the incoming one serves, as in a trace that is not sampled. */
  get span(): string | undefined {
    const own = this.#span?.traceparent;
    return own?.endsWith("0") && this.#facts.trace?.endsWith("0") ? undefined : own;
  }

  /** Returns the elements of a `log` line that follow its number. */
  writeLog(level: string, text: string): string {
    const line = `"${level}",${writeLine(text)}`;
    const { entity, method, traceId, spanId } = this.info;
    return `${line},${JSON.stringify({ entity, method, trace_id: traceId, span_id: spanId })}`;
  }

  /** Runs the author's function inside a span and the middleware. */
  surround(api: TraceApi | undefined, run: () => unknown, mayWait = true): unknown {
    const layered = this.#layers.length === 0 ? run : () => this.#enter(0, run, mayWait);
    if (api === undefined) return layered();
    const { kind, id, method, via, sender, trace, link } = this.#facts;
    this.#info = undefined;
    this.#span = new Span(api, {
      name: `${kind}.${method}`,
      kind: AWAITED.includes(via) || (via === "task" && sender !== undefined) ? "SERVER" : "CONSUMER",
      attributes: { "troupe.id": id, "troupe.via": via },
      parent: trace,
      link,
    });
    return this.#span.within(layered);
  }

  #enter(depth: number, run: () => unknown, mayWait: boolean): unknown {
    if (this.#isOver) throw cancelled();
    this.#scope = new AsyncResource("troupe");
    const layer = this.#layers[depth];
    if (layer === undefined) return this.#runInnermost(run);
    const inner = () => this.#enter(depth + 1, run, mayWait);
    return layer.around ? nest(layer, this.info, inner, mayWait ? undefined : logOwnError) : inner();
  }

  #runInnermost(run: () => unknown): unknown {
    const rethrow = (thrown: unknown): never => {
      this.#interrupt = undefined;
      this.report(thrown);
      throw thrown;
    };
    try {
      const result = run();
      if (!isPromise(result)) return result;
      const pending = new Promise((resolve, reject) => {
        this.#interrupt = reject;
        result.then(resolve, reject);
      });
      return pending.then((value) => ((this.#interrupt = undefined), value), rethrow);
    } catch (thrown) {
      return rethrow(thrown);
    }
  }

  /** Passes the run's first exception to the `failed` functions, the innermost first. */
  report(thrown: unknown): void {
    if (this.#hasReported || this.#isOver || isRefusal(thrown)) return;
    this.#hasReported = true;
    for (const layer of [...this.#layers].reverse()) {
      const tell = () =>
        awaitAtExit(new Promise((resolve) => resolve(layer.failed?.(thrown, this.info))).catch(logOwnError));
      if (this.#scope === undefined) tell();
      else this.#scope.runInAsyncScope(tell);
    }
  }

  /** Ends a run that has failed or timed out. */
  fail(thrown: unknown): void {
    if (this.#isOver) return;
    this.report(thrown);
    this.#span?.fail(thrown);
    this.end();
  }

  /** Ends the run. `status` is that of a refusal or a cancellation. */
  end(status?: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (status !== undefined) this.#span?.setStatus(status);
    this.#span?.end();
  }

  /** Lets the `around` functions clean up after a method that the worker no longer waits for. */
  interrupt(why?: unknown): void {
    this.#interrupt?.(why ?? cancelled());
  }
}

function cancelled(): Error {
  return new DOMException("the call was cancelled or has timed out", "AbortError");
}

function logOwnError(thrown: unknown): void {
  console.error(`middleware failed\n${whole(thrown)}`);
}
