// Calls, failures and crashes of a kind for each minute of the last hour.
import type { Heat } from "../types";
import { Chart } from "./chart";

export function MinuteChart({ heat }: { heat: Heat }) {
  const columns = heat.columns ?? [];
  const seconds = heat.step_ms / 1000;
  const line = (name: string, hue: number, pick: (column: (typeof columns)[number]) => number | undefined, by = 1) => ({
    name,
    hue,
    values: columns.map((column) => (pick(column) ?? NaN) / by),
  });
  const common = {
    window: columns.length === 60 ? "each minute, last hour" : `each of the last ${columns.length} minutes`,
    stepMs: heat.step_ms,
    points: columns.length,
    endMs: heat.end_ms,
  };
  return (
    <div class="columns" style={{ "--column": "360px" }}>
      <Chart
        title="Calls per second"
        unit="/s"
        {...common}
        lines={[line("answered", 1, (column) => column.calls, seconds)]}
      />
      <Chart
        title="Failed calls and crashes"
        unit=""
        {...common}
        lines={[line("failed", 2, (column) => column.errors), line("crashes", 7, (column) => column.crashes)]}
      />
    </div>
  );
}
