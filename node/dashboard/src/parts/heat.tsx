// Latency over time: a column for each minute, a row for each class of latency, the stronger the more calls. It shows what
// a mean hides: two humps, a slow tail, a minute that went wrong.
import { useCallback, useState } from "preact/hooks";
import { clock, count, time } from "../format";
import type { Heat } from "../types";
import { Canvas, colour } from "./canvas";

const ROW = 14;
const LEFT = 60;
const BOTTOM = 24;
const COLUMNS = 60;
const COLUMNS_MIN = 15;

/** Several nodes' columns together; the last ones are the latest minute of each. */
export function addHeats(heats: Heat[]): Heat | undefined {
  const [first] = heats;
  if (!first) return undefined;
  const known = Math.max(...heats.map((heat) => heat.columns?.length ?? 0)); // of young nodes it is less than an hour
  const wide = Math.min(COLUMNS, Math.max(known, COLUMNS_MIN));
  const columns = Array.from({ length: wide }, (_, at) => {
    if (at < wide - known) return {}; // before there was a node
    const parts = heats.map((heat) => heat.columns?.at(at - wide) ?? {});
    const length = Math.max(...parts.map((part) => part.latency?.length ?? 0));
    const add = (pick: (part: (typeof parts)[number]) => number | undefined) =>
      parts.reduce((sum, part) => sum + (pick(part) ?? 0), 0);
    return {
      latency: Array.from({ length }, (_, row) => add((part) => part.latency?.[row])),
      calls: add((part) => part.calls),
      errors: add((part) => part.errors),
      crashes: add((part) => part.crashes),
    };
  });
  return { ...first, columns };
}

/** The rows that have any calls, and a little more, so that a quiet kind has a picture too. */
function rowsOf(heat: Heat): { from: number; to: number } {
  const used = (heat.columns ?? []).flatMap((column) =>
    (column.latency ?? []).flatMap((calls, row) => (calls > 0 ? [row] : [])),
  );
  const top = heat.latency_ms?.length ?? 0;
  if (used.length === 0) return { from: 0, to: Math.min(8, top) };
  const from = Math.max(0, Math.min(...used) - 1);
  return { from, to: Math.min(top, Math.max(Math.max(...used) + 1, from + 7)) };
}

export function HeatMap({ heat }: { heat: Heat }) {
  const [at, setAt] = useState<{ column: number; row: number }>();
  const bounds = heat.latency_ms ?? [];
  const { from, to } = rowsOf(heat);
  const columns = heat.columns ?? [];
  const most = Math.max(1, ...columns.flatMap((column) => column.latency ?? []));
  const height = (to - from + 1) * ROW + BOTTOM;
  const window = columns.length === 60 ? "last hour" : `last ${columns.length} minutes`;
  const startOf = (column: number) => heat.end_ms - (columns.length - column) * heat.step_ms;
  const name = (row: number) => (row < bounds.length ? `up to ${time(bounds[row])}` : `over ${time(bounds.at(-1))}`);

  const draw = useCallback(
    (pen: CanvasRenderingContext2D, width: number) => {
      const wide = (width - LEFT) / columns.length;
      pen.font = "12px system-ui, sans-serif";
      pen.textBaseline = "middle";
      for (let row = from; row <= to; row++) {
        const y = (to - row) * ROW;
        pen.fillStyle = colour("soft");
        pen.textAlign = "right";
        if ((to - row) % 2 === 0) pen.fillText(row < bounds.length ? time(bounds[row]) : "more", LEFT - 8, y + ROW / 2);
        for (let column = 0; column < columns.length; column++) {
          const calls = columns[column]?.latency?.[row] ?? 0;
          pen.globalAlpha = calls > 0 ? 0.15 + 0.85 * (Math.log1p(calls) / Math.log1p(most)) : 1;
          pen.fillStyle = colour(calls > 0 ? "accent" : "sunken");
          pen.fillRect(LEFT + column * wide, y, wide - 1, ROW - 1);
        }
        pen.globalAlpha = 1;
      }
      pen.fillStyle = colour("soft");
      pen.textAlign = "center";
      for (
        let column = columns.length < 30 ? 2 : 5;
        column < columns.length;
        column += columns.length < 30 ? 5 : width < 500 ? 20 : 10
      )
        pen.fillText(clock(startOf(column)).slice(0, 5), LEFT + (column + 0.5) * wide, height - BOTTOM / 2);
    },
    [heat],
  );

  const point = (spot?: { x: number; y: number }) => {
    if (!spot || spot.x < LEFT || spot.y >= height - BOTTOM) {
      setAt(undefined);
      return;
    }
    const width = document.querySelector(".heat canvas")!.clientWidth - LEFT;
    setAt({
      column: Math.min(columns.length - 1, Math.floor(((spot.x - LEFT) / width) * columns.length)),
      row: to - Math.floor(spot.y / ROW),
    });
  };
  const column = at && columns[at.column];
  return (
    <figure class="card chart heat">
      <figcaption>
        <h2>Latency</h2>
        <span class="soft small">calls per minute and latency bucket, {window}</span>
      </figcaption>
      <p class="legend">
        {at ? (
          <span>
            {clock(startOf(at.column)).slice(0, 5)}, {name(at.row)}: <b>{count(column?.latency?.[at.row])}</b> of{" "}
            {count(column?.calls)} calls
          </span>
        ) : (
          <span class="soft">Hover over a cell for details.</span>
        )}
      </p>
      <Canvas
        label={`Latency of calls in the last hour; the largest bucket had ${count(most)} calls in a minute`}
        height={height}
        draw={draw}
        onPoint={point}
      />
    </figure>
  );
}
