// The lines of a node's last minute and hour. They are asked for whole once, and then only for what is new.
import { askNode } from "./ask";
import { fromAll, usePoll, type Polled } from "./poll";
import type { Series, SeriesSpan } from "./types";

export type Span = "minute" | "hour";
export const SPANS: Record<Span, { stepMs: number; points: number; words: string }> = {
  minute: { stepMs: 1000, points: 60, words: "last minute" },
  hour: { stepMs: 10_000, points: 360, words: "last hour" },
};

export interface Lines {
  endMs: number;
  /** Both the oldest first; NaN where the node had no figure. */
  values: Map<string, number[]>;
  units: Map<string, string>;
}

const clean = (values: number[] = []) => values.map((value) => (value < 0 ? NaN : value));

/** What came before, with the new points behind it, and a gap where the node has none: it was started again. */
export function extend(before: Lines | undefined, span: SeriesSpan, points: number): Lines {
  const lines: Lines = { endMs: span.end_ms, values: new Map(), units: new Map() };
  for (const line of span.lines ?? []) {
    const old = before?.values.get(line.name) ?? [];
    const fresh = clean(line.values);
    const passed = before ? Math.round((span.end_ms - before.endMs) / span.step_ms) : 0;
    const gap = Array<number>(Math.min(points, Math.max(0, passed - fresh.length))).fill(NaN);
    lines.values.set(line.name, [...old, ...gap, ...fresh].slice(-points));
    lines.units.set(line.name, line.unit ?? "");
  }
  return (span.lines?.length ?? 0) === 0 && before ? before : lines;
}

/** names: of the lines that are wanted; a node has about 45. */
export function useSeries(nodes: string[], span: Span, names: string[]): Polled<Map<string, Lines>> {
  const { stepMs, points } = SPANS[span];
  const key = nodes.length > 0 ? `${span} ${names.join()} ${nodes.join(" ")}` : undefined;
  return usePoll<Map<string, Lines>>(key, Math.max(2000, stepMs / 2), (before) =>
    fromAll(nodes, async (node) => {
      const old = before?.get(node);
      const series = await askNode<Series>(node, "series", { span, names, after_ms: old?.endMs ?? 0 });
      const got = series.spans?.find((one) => one.span === span);
      return got ? extend(old, got, points) : (old ?? { endMs: Date.now(), values: new Map(), units: new Map() });
    }),
  );
}

/** The latest figure of a line; NaN: there is none. */
export const last = (lines: Lines | undefined, name: string): number => lines?.values.get(name)?.at(-1) ?? NaN;
