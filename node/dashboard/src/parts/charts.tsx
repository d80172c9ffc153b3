// The charts of the nodes' own figures (`series`). Of one node a chart shows all its lines; of several nodes one line for
// each, that of the first name.
import { useState } from "preact/hooks";
import { hueOf, useCluster } from "../cluster";
import { SPANS, useSeries, type Lines, type Span } from "../series";
import { Chart, type Line } from "./chart";
import { Choice, SomeNodes, LoadError } from "./bits";

export interface ChartOf {
  title: string;
  /** When each node has a line, of the first name. */
  each?: string;
  /** Names of `series`, and what they are called in the chart. */
  lines: readonly (readonly [name: string, words: string])[];
}

const POINTS_MIN = 60;

let chosen: Span = "hour"; // stays from page to page

const spans = [
  ["minute", "Last minute"],
  ["hour", "Last hour"],
] as const;

export function useSpan() {
  const [span, setSpan] = useState<Span>(chosen);
  const choose = (next: Span) => {
    chosen = next;
    setSpan(next);
  };
  return { span, picker: <Choice label="Chart time range" options={spans} value={span} onChange={choose} /> };
}

const UNITS: Record<string, string> = {
  "/s": "per second, ",
  ms: "milliseconds, ",
  bytes: "bytes, ",
  "%": "percent, ",
};

export function Charts({ charts, span }: { charts: readonly ChartOf[]; span: Span }) {
  const { members, detailed } = useCluster();
  const names = charts.flatMap((chart) =>
    (detailed.length > 1 ? chart.lines.slice(0, 1) : chart.lines).map(([name]) => name),
  );
  const series = useSeries(detailed, span, names);
  const { stepMs } = SPANS[span];
  const all: Map<string, Lines> = series.data ?? new Map();
  // Young nodes have no hour yet: the window grows with what they have to tell.
  const known = Math.max(0, ...[...all.values()].map((lines) => lines.values.get(names[0]!)?.length ?? 0));
  const points = Math.min(SPANS[span].points, Math.max(known, POINTS_MIN));
  const words =
    points === SPANS[span].points ? SPANS[span].words : `last ${Math.round((points * stepMs) / 60_000)} minutes`;
  const endMs = Math.max(...[...all.values()].map((lines) => lines.endMs), 0) || Date.now();

  const linesOf = (chart: ChartOf): Line[] => {
    const alone = detailed.length === 1 ? all.get(detailed[0]!) : undefined;
    if (detailed.length === 1)
      return chart.lines.map(([name, label], at) => ({
        name: label,
        hue: at + 1,
        values: alone?.values.get(name) ?? [],
      }));
    return detailed.map((node) => {
      const lines = all.get(node);
      const late = lines ? Math.round((endMs - lines.endMs) / stepMs) : 0; // its clock or its answer is behind
      const values = [
        ...(lines?.values.get(chart.lines[0]![0]) ?? []),
        ...Array<number>(Math.min(late, points)).fill(NaN),
      ];
      return { name: node, hue: hueOf(members, node), values };
    });
  };
  const unitOf = (chart: ChartOf) => [...all.values()][0]?.units.get(chart.lines[0]![0]) ?? "";

  return (
    <>
      <LoadError error={series.error} at={series.at} />
      <SomeNodes subject="The charts show" />
      <div class="columns" style={{ "--column": "360px" }}>
        {charts.map((chart) => {
          const title = (detailed.length > 1 && chart.each) || chart.title;
          return (
            <Chart
              key={chart.title}
              title={title}
              unit={unitOf(chart)}
              window={(UNITS[unitOf(chart)] ?? "") + words}
              stepMs={stepMs}
              points={points}
              endMs={endMs}
              lines={linesOf(chart)}
            />
          );
        })}
      </div>
    </>
  );
}
