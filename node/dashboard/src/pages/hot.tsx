// Which entities and methods cost most, at this moment. The nodes count only while somebody asks.
import { useState } from "preact/hooks";
import { askNode } from "../ask";
import { useCluster } from "../cluster";
import { bytes, count, digits, fromBase64, plural, time } from "../format";
import { Choice, EntityName, Figure, Loaded, NodeName, Share } from "../parts/bits";
import { Table, type Column } from "../parts/table";
import { fromAll, usePoll } from "../poll";
import { href } from "../route";
import type { HotEntity, HotMethod, Top } from "../types";

const ORDERS = [
  ["time", "By time"],
  ["calls", "By calls"],
  ["bytes", "By bytes"],
] as const;
type Order = (typeof ORDERS)[number][0];
const SORTS: Record<Order, string> = { time: "-CPU", calls: "-Calls /s", bytes: "-Bytes /s" };

type Costs = Pick<HotEntity, "busy_percent" | "calls_per_s" | "bytes_per_s" | "us_per_call">;

/** A bar is as long as its part of the busiest. */
const costs = <Row extends Costs>(rows: Row[]): Column<Row>[] => [
  {
    name: "CPU",
    number: true,
    by: (row) => row.busy_percent ?? 0,
    title: "Share of one core used by its handlers",
    cell: (row) => (
      <>
        {digits(row.busy_percent ?? 0)} %
        <Share part={(row.busy_percent ?? 0) / Math.max(...rows.map((one) => one.busy_percent ?? 0), 1e-9)} />
      </>
    ),
  },
  { name: "Calls /s", number: true, by: (row) => row.calls_per_s ?? 0, cell: (row) => count(row.calls_per_s) },
  { name: "Bytes /s", number: true, by: (row) => row.bytes_per_s ?? 0, cell: (row) => bytes(row.bytes_per_s) },
  {
    name: "Time per call",
    number: true,
    by: (row) => row.us_per_call ?? 0,
    cell: (row) => time((row.us_per_call ?? 0) / 1000),
  },
];

/** The same method on several nodes is one. */
function addMethods(all: Map<string, Top>): HotMethod[] {
  const sums = new Map<string, HotMethod>();
  for (const method of [...all.values()].flatMap((top) => top.methods ?? [])) {
    const key = `${method.kind} ${method.method}`;
    const sum = sums.get(key) ?? {
      kind: method.kind,
      method: method.method,
      busy_percent: 0,
      calls_per_s: 0,
      bytes_per_s: 0,
    };
    sum.busy_percent! += method.busy_percent ?? 0;
    sum.calls_per_s! += method.calls_per_s ?? 0;
    sum.bytes_per_s! += method.bytes_per_s ?? 0;
    sum.us_per_call = sum.calls_per_s ? (sum.busy_percent! * 1e4) / sum.calls_per_s : 0;
    sums.set(key, sum);
  }
  return [...sums.values()];
}

export function HotPage() {
  const { shown } = useCluster();
  const [by, setBy] = useState<Order>("time");
  const polled = usePoll(`top ${by} ${shown.join(" ")}`, 2000, () =>
    fromAll(shown, (node) => askNode<Top>(node, "top", { by, limit: 50 })),
  );
  type Row = HotEntity & { node: string };
  const entityColumns = (rows: Row[]): Column<Row>[] => [
    {
      name: "Entity",
      by: (row) => row.entity,
      cell: (row) => <EntityName kind={row.kind} id={fromBase64(row.id)} text={row.entity} />,
    },
    ...costs(rows),
    { name: "Node", by: (row) => row.node, cell: (row) => <NodeName name={row.node} /> },
  ];
  const methodColumns = (rows: HotMethod[]): Column<HotMethod>[] => [
    {
      name: "Method",
      by: (row) => `${row.kind}.${row.method}`,
      cell: (row) => (
        <a class="mono" href={href("kind", [row.kind])}>
          {row.kind}.{row.method}
        </a>
      ),
    },
    ...costs(rows),
  ];
  return (
    <>
      <header class="row">
        <h1>Hot entities and methods</h1>
        <div class="end">
          <Choice label="Order" options={ORDERS} value={by} onChange={setBy} />
        </div>
      </header>
      <Loaded from={polled}>
        {(all) => {
          const tops = [...all.values()];
          const sum = (pick: (top: Top) => number | undefined) =>
            tops.reduce((total, top) => total + (pick(top) ?? 0), 0);
          const counting = Math.min(...tops.map((top) => top.counting_ms ?? 0));
          const empty =
            counting < 2000
              ? "Measuring starts when you open this page. The first results appear in a second."
              : "No entity has been called in the last few seconds.";
          const rows = [...all].flatMap(([node, top]) => (top.entities ?? []).map((entity) => ({ ...entity, node })));
          const methods = addMethods(all);
          return (
            <>
              <dl class="figures card">
                <Figure name="Calls" value={count(sum((top) => top.calls_per_s))} unit="/s" />
                <Figure name="Handler CPU" value={digits(sum((top) => top.busy_percent))} unit="% of a core" />
                <Figure
                  name="Nodes"
                  value={count(all.size)}
                  unit={`counting for ${counting < 1000 ? "a moment" : plural(Math.round(counting / 1000), "second")}`}
                />
              </dl>
              <section class="card stack">
                <h2>Entities</h2>
                <Table
                  key={by}
                  label="Busiest entities"
                  rows={rows}
                  rowKey={(row) => `${row.node} ${row.kind} ${row.id}`}
                  columns={entityColumns(rows)}
                  sort={SORTS[by]}
                  filter="Find an entity"
                  empty={empty}
                />
              </section>
              <section class="card stack">
                <h2>Methods</h2>
                <Table
                  key={by}
                  label="Busiest methods"
                  rows={methods}
                  rowKey={(row) => `${row.kind} ${row.method}`}
                  columns={methodColumns(methods)}
                  sort={SORTS[by]}
                  empty={empty}
                />
              </section>
            </>
          );
        }}
      </Loaded>
    </>
  );
}
