// Counters of kinds, of one node or of several together, turned into rates: the difference between two answers.
import type { KindRates, Rates } from "./types";

/** Rates are NaN as long as there is only one answer. */
export interface MethodFlow {
  method: string;
  calls: number;
  errors: number;
  perSecond: number;
  worst: string;
}

export interface KindFlow {
  kind: string;
  callsPerS: number;
  calls: number;
  errors: number;
  p50: number;
  p99: number;
  p999: number;
  crashes: number;
  entities: number;
  held: string[];
  methods: MethodFlow[];
}

export interface Sample {
  now: Map<string, Rates>;
  before?: Map<string, Rates> | undefined;
}

/** The latency that a part of all calls did not exceed, out of the counts of classes. */
export function quantile(bounds: number[], counts: number[], part: number): number {
  const total = counts.reduce((sum, calls) => sum + calls, 0);
  if (total === 0) return NaN;
  let left = total * part;
  for (let at = 0; at < counts.length; at++) {
    const calls = counts[at]!;
    if (left <= calls) {
      const low = at > 0 ? bounds[at - 1]! : 0;
      const high = bounds[at] ?? low;
      return low + (high - low) * (calls > 0 ? left / calls : 1);
    }
    left -= calls;
  }
  return bounds.at(-1) ?? NaN;
}

const failed = (status: string) => status !== "OK";

/** Counts a kind's background runs as calls. */
function withBackground(kind: KindRates): KindRates {
  let { calls = 0, errors = 0 } = kind;
  for (const { status, calls: runs = 0 } of (kind.background ?? []).flatMap((row) => row.statuses ?? [])) {
    calls += runs;
    if (failed(status)) errors += runs;
  }
  return { ...kind, calls, errors };
}

type Rows = KindRates["methods"];

function addMethods(into: Map<string, MethodFlow>, now: Rows, before: Rows, seconds: number) {
  for (const { method, statuses = [] } of now ?? []) {
    const flow = into.get(method) ?? { method, calls: 0, errors: 0, perSecond: before ? 0 : NaN, worst: "" };
    into.set(method, flow);
    const old = before?.find((one) => one.method === method)?.statuses ?? [];
    let most = 0;
    for (const { status, calls = 0 } of statuses) {
      flow.calls += calls;
      if (failed(status)) {
        flow.errors += calls;
        if (calls > most) {
          most = calls;
          flow.worst = status;
        }
      }
      const was = old.find((one) => one.status === status)?.calls ?? 0;
      if (seconds > 0) flow.perSecond += Math.max(0, calls - was) / seconds;
    }
  }
}

export function flowsOf({ now, before }: Sample): KindFlow[] {
  const flows = new Map<string, KindFlow & { counts: number[]; bounds: number[]; byMethod: Map<string, MethodFlow> }>();
  for (const [node, rates] of now) {
    const old = before?.get(node);
    const seconds = old ? (rates.at_ms - old.at_ms) / 1000 : 0;
    for (const kind of (rates.kinds ?? []).map(withBackground)) {
      const flow = flows.get(kind.kind) ?? {
        kind: kind.kind,
        callsPerS: before ? 0 : NaN,
        calls: 0,
        errors: 0,
        p50: NaN,
        p99: NaN,
        p999: NaN,
        crashes: 0,
        entities: 0,
        held: [] as string[],
        methods: [],
        counts: [] as number[],
        bounds: rates.latency_ms ?? [],
        byMethod: new Map<string, MethodFlow>(),
      };
      flows.set(kind.kind, flow);
      const was = old?.kinds?.find((one) => one.kind === kind.kind);
      const rate = (value = 0, past = 0) => (seconds > 0 ? Math.max(0, value - past) / seconds : 0);
      flow.callsPerS += rate(kind.calls, was && withBackground(was).calls);
      flow.calls += kind.calls ?? 0;
      flow.errors += kind.errors ?? 0;
      flow.crashes += kind.crashes ?? 0;
      flow.entities += kind.entities ?? 0;
      if (kind.held) flow.held.push(`${node}: ${kind.held}`);
      (kind.latency ?? []).forEach((calls, at) => {
        flow.counts[at] = (flow.counts[at] ?? 0) + calls;
      });
      for (const rows of ["methods", "background"] as const)
        addMethods(flow.byMethod, kind[rows], was && (was[rows] ?? []), seconds);
    }
  }
  return [...flows.values()].map(({ counts, bounds, byMethod, ...flow }) => ({
    ...flow,
    p50: quantile(bounds, counts, 0.5),
    p99: quantile(bounds, counts, 0.99),
    p999: quantile(bounds, counts, 0.999),
    methods: [...byMethod.values()],
  }));
}
