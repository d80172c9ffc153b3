// Lines over time. The head says what, in which unit and over which window; behind each name stands the figure at the
// pointer, or the latest. All charts of a page share the pointer's time.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { clock, figure } from "../format";
import { colour, useScheme, useWidth } from "./canvas";

export interface Line {
  name: string;
  /** 1 to 8: which of the --hue-N. */
  hue: number;
  /** The oldest first, the last one at endMs; NaN: no figure. */
  values: number[];
}

interface Props {
  title: string;
  unit: string;
  /** "last hour" */
  window: string;
  stepMs: number;
  points: number;
  endMs: number;
  lines: Line[];
}

const HEIGHT = 152;
const SYNC = "troupe";
/** Steps of an axis that make round figures in KiB and MiB. */
const BINARY = Array.from({ length: 46 }, (_, at) => 2 ** at);

/** What is on the axis: few letters. */
function tick(value: number, unit: string): string {
  if (unit !== "/s" && unit !== "") return figure(value, unit);
  return new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 }).format(value);
}

function options(width: number, unit: string, hues: number[], onCursor: (at: number | null) => void): uPlot.Options {
  const axis = {
    stroke: colour("soft"),
    font: "12px system-ui, sans-serif",
    ticks: { show: false },
    grid: { stroke: colour("line"), width: 1 },
  };
  return {
    width,
    height: HEIGHT,
    padding: [8, 20, 0, 0],
    legend: { show: false },
    cursor: { sync: { key: SYNC }, drag: { x: false, y: false, setScale: false }, points: { size: 6 }, y: false },
    scales: {
      x: { time: true, range: (plot) => [plot.data[0][0]!, plot.data[0].at(-1)!] },
      y: { range: (_plot, _low, high) => [0, high > 0 ? high * 1.15 : 1] },
    },
    axes: [
      {
        ...axis,
        grid: { show: false },
        size: 24,
        space: 72,
        values: (_plot, at) => at.map((s) => clock(s * 1000).slice(0, s % 60 ? 8 : 5)),
      },
      {
        ...axis,
        size: 60,
        space: 36,
        ...(unit === "bytes" && { incrs: BINARY }),
        values: (_plot, at) => at.map((value) => tick(value, unit)),
      },
    ],
    series: [
      {},
      ...hues.map((hue) => ({
        stroke: colour(`hue-${hue}`),
        width: 1.5,
        points: { show: false },
        spanGaps: false,
      })),
    ],
    hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx ?? null)] },
  };
}

function dataOf({ stepMs, points, endMs, lines }: Props): uPlot.AlignedData {
  const times = Array.from({ length: points }, (_, at) => (endMs - (points - 1 - at) * stepMs) / 1000);
  const rows = lines.map(({ values }) =>
    times.map((_, at) => {
      const value = values[values.length - points + at];
      return value === undefined || Number.isNaN(value) ? null : value;
    }),
  );
  return [times, ...rows];
}

export function Chart(props: Props) {
  const { title, unit, window, lines } = props;
  const { place, width } = useWidth<HTMLDivElement>();
  const plot = useRef<uPlot | undefined>(undefined);
  const [at, setAt] = useState<number | null>(null);
  const scheme = useScheme();
  const data = dataOf(props);
  const hues = lines.map((line) => line.hue).join();

  useLayoutEffect(() => {
    if (width === 0) return;
    plot.current = new uPlot(
      options(
        width,
        unit,
        lines.map((line) => line.hue),
        setAt,
      ),
      data,
      place.current!,
    );
    return () => plot.current?.destroy();
  }, [width, unit, hues, scheme]);
  useEffect(() => plot.current?.setData(data), [props.endMs, lines]);

  const time = at === null ? undefined : data[0][at];
  return (
    <figure class="card chart">
      <figcaption>
        <h2>{title}</h2>
        <span class="soft small">{time ? clock(time * 1000) : window}</span>
      </figcaption>
      <ul class="legend">
        {lines.map((line, index) => {
          const row = data[index + 1];
          const value = at === null ? row?.at(-1) : row?.[at];
          return (
            <li key={line.name}>
              <i style={{ background: `var(--hue-${line.hue})` }} />
              {line.name} <b>{value == null ? "–" : figure(value, unit)}</b>
            </li>
          );
        })}
      </ul>
      <div ref={place} class="plot" aria-hidden="true" />
    </figure>
  );
}
