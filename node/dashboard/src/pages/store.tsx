// How the store does, what waits for it, and what it remembers of entities that need somebody.
import { askNode } from "../ask";
import { useCluster } from "../cluster";
import { count, fromBase64, num, relative, time } from "../format";
import { EntityName, Figure, Loaded, Tag } from "../parts/bits";
import { Charts, useSpan, type ChartOf } from "../parts/charts";
import { Table, type Column } from "../parts/table";
import { Trails } from "../parts/trails";
import { Conditions, conditionsOfNodes } from "../parts/conditions";
import { fromAll, usePoll } from "../poll";
import type { NodeStatus, Planned, PlannedEntity, Quarantined } from "../types";

const CHARTS: ChartOf[] = [
  { title: "Commit latency", lines: [["commit_time", "commit"]] },
  { title: "Entities per commit", lines: [["commit_rows", "mean"]] },
  { title: "Commits", lines: [["commits", "commits"]] },
  {
    title: "Saved and loaded entities",
    each: "Saved entities",
    lines: [
      ["saved", "saved"],
      ["loaded", "loaded"],
    ],
  },
  {
    title: "Oldest unsaved change",
    lines: [
      ["persist_lag", "all changes"],
      ["loss_window", "acknowledged changes"],
    ],
  },
  {
    title: "Backlog",
    each: "Unsaved entities",
    lines: [
      ["dirty", "unsaved entities"],
      ["saves_in_flight", "being saved"],
      ["overdue", "overdue entities"],
    ],
  },
  { title: "Trail memory", lines: [["trail", "trail"]] },
];

/** "venue/42" as the store tells it, taken apart. */
function parts(entity: string): [kind: string, id: string] {
  const slash = entity.indexOf("/");
  return [entity.slice(0, slash), entity.slice(slash + 1)];
}

function HeldBack() {
  const { node } = useCluster();
  const polled = usePoll(`quarantine ${node}`, 10_000, () => askNode<{ entities?: Quarantined[] }>(node, "quarantine"));
  const refused = (row: Quarantined) => row.until_released || num(row.left_ms) > 0;
  const columns: Column<Quarantined>[] = [
    {
      name: "Entity",
      by: (row) => row.entity,
      cell: (row) => {
        const [kind, id] = parts(row.entity);
        return <EntityName kind={kind} id={id} text={row.entity} />;
      },
    },
    {
      name: "Calls",
      by: (row) => (refused(row) ? "refused" : "answered"),
      cell: (row) => (
        <Tag tone={refused(row) ? "bad" : "ok"}>
          {row.until_released
            ? "rejected until released"
            : refused(row)
              ? `rejected for ${time(row.left_ms)}`
              : "accepted again"}
        </Tag>
      ),
    },
    { name: "Reason", by: (row) => row.why ?? "" },
    { name: "Count", number: true, by: (row) => row.strikes ?? 0 },
    { name: "Age", number: true, by: (row) => num(row.age_ms), cell: (row) => time(row.age_ms) },
  ];
  return (
    <section class="card stack">
      <h2>Quarantined entities</h2>
      <Loaded from={polled}>
        {(told) => (
          <Table
            label="Quarantine"
            rows={told.entities ?? []}
            rowKey={(row) => row.entity}
            columns={columns}
            sort="Age"
            filter={(told.entities?.length ?? 0) > 8 ? "Find an entity" : undefined}
            empty="None. Entities that crash repeatedly or crash a node appear here."
          />
        )}
      </Loaded>
    </section>
  );
}

function PlannedTable() {
  const { node } = useCluster();
  const polled = usePoll(`planned ${node}`, 10_000, () => askNode<Planned>(node, "planned", {}));
  const columns: Column<PlannedEntity>[] = [
    {
      name: "Entity",
      by: (row) => row.entity,
      cell: (row) => <EntityName kind={row.kind} id={fromBase64(row.id)} text={row.entity} />,
    },
    { name: "Messages", number: true, by: (row) => row.messages ?? 0 },
    { name: "Reminders and tasks", number: true, by: (row) => row.reminders ?? 0 },
    {
      name: "Parked",
      number: true,
      by: (row) => row.parked ?? 0,
      cell: (row) => (row.parked ? <Tag tone="bad">{row.parked}</Tag> : "0"),
    },
    {
      name: "Next",
      number: true,
      by: (row) => num(row.due_ms),
      cell: (row) => (num(row.due_ms) ? relative(row.due_ms) : "never"),
    },
  ];
  return (
    <section class="card stack">
      <h2>Pending messages and parked work</h2>
      <Loaded from={polled}>
        {(told) => (
          <>
            <Table
              label="Planned"
              rows={told.entities ?? []}
              rowKey={(row) => `${row.kind} ${row.id}`}
              columns={columns}
              sort="-Parked"
              filter={(told.entities?.length ?? 0) > 8 ? "Find an entity" : undefined}
              empty="No durable message is pending, and nothing is parked."
            />
            {told.more && (
              <p class="soft">
                There are more; <code>troupe outbox KIND/ID</code> shows any entity's messages.
              </p>
            )}
          </>
        )}
      </Loaded>
    </section>
  );
}

export function StorePage() {
  const { shown } = useCluster();
  const { span, picker } = useSpan();
  const polled = usePoll(`store ${shown.join(" ")}`, 2000, () =>
    fromAll(shown, (node) => askNode<NodeStatus>(node, "status")),
  );
  return (
    <>
      <header class="row">
        <h1>Store</h1>
        {polled.data && (
          <span class="mono soft">
            {[...new Set([...polled.data.values()].map((status) => status.store))].join(", ")}
          </span>
        )}
        <div class="end">{picker}</div>
      </header>
      <Loaded from={polled}>
        {(all) => {
          const nodes = [...all.values()];
          const worst = (pick: (status: NodeStatus) => unknown) =>
            Math.max(0, ...nodes.map((status) => num(pick(status) as string)));
          const sum = (pick: (status: NodeStatus) => unknown) =>
            nodes.reduce((total, status) => total + num(pick(status) as string), 0);
          return (
            <>
              <Conditions
                conditions={conditionsOfNodes(nodes).filter((box) =>
                  /^(store|commits|trail|backup|copies)_/.test(box.lead.cause ?? ""),
                )}
              />
              <dl class="figures card">
                <Figure
                  name="Last commit took"
                  value={time(worst((status) => status.commit_us) / 1000)}
                  title="On the slowest node"
                />
                <Figure name="Oldest unsaved change" value={time(worst((status) => status.persist_lag_ms))} />
                <Figure name="Unsaved entities" value={count(sum((status) => status.entities_dirty))} />
                <Figure name="Saved" value={count(sum((status) => status.rows_saved))} unit="since startup" />
                <Figure
                  name="Overdue"
                  value={count(sum((status) => status.overdue))}
                  title="Entities with overdue reminders, messages or tasks"
                />
              </dl>
              <Trails nodes={nodes} />
            </>
          );
        }}
      </Loaded>
      <Charts charts={CHARTS} span={span} />
      <HeldBack />
      <PlannedTable />
    </>
  );
}
