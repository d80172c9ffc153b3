// The whole cluster at a glance: is all well, who owns what, what moves, how it has fared.
import { askNode } from "../ask";
import { isLive, useCluster } from "../cluster";
import { bytes, count, digits, num, plural, time } from "../format";
import { Charts, useSpan, type ChartOf } from "../parts/charts";
import { Figure, NodeName, Share, Tag, LoadError } from "../parts/bits";
import { Moves, RingCard, useRing } from "../parts/moves";
import { ROWS, Table, type Column } from "../parts/table";
import { hasProblem, toneOf, Conditions, conditionsOf, type Box } from "../parts/conditions";
import { fromAll, usePoll } from "../poll";
import { href } from "../route";
import { last, useSeries, type Lines } from "../series";
import type { Member, NodeStatus } from "../types";

const CHARTS: ChartOf[] = [
  { title: "Failed calls", lines: [["errors", "errors"]] },
  { title: "Latency, 99th percentile", lines: [["latency_p99", "p99"]] },
  { title: "Calls", lines: [["calls", "calls"]] },
  { title: "Entities in memory", lines: [["resident", "resident"]] },
  { title: "Oldest unsaved change", lines: [["loss_window", "unsaved"]] },
  { title: "CPU", lines: [["cpu", "cpu"]] },
];

export function memberTag(member: Member) {
  if (member.suspect) return <Tag tone="warn">not responding</Tag>;
  const tone = { active: "ok", dead: "bad", draining: "warn", joining: "accent" } as const;
  return <Tag tone={tone[member.state as keyof typeof tone] ?? ""}>{member.state ?? "unknown"}</Tag>;
}

/** Returns a sort key: nodes with problems first, and stopped nodes last. */
function stateOrder(member: Member, status: NodeStatus | undefined): string {
  const isWell = member.state === "active" && !member.suspect && status !== undefined && !hasProblem(status);
  return `${member.state === "left" ? "c" : isWell ? "b" : "a"} ${member.state ?? ""}`;
}

function Nodes({ statuses }: { statuses: Map<string, NodeStatus> }) {
  const { members } = useCluster();
  const isLarge = (members.members?.length ?? 0) > ROWS;
  const total = members.partitions || 4096;
  const columns: Column<Member>[] = [
    { name: "Node", by: (member) => member.name, cell: (member) => <NodeName name={member.name} /> },
    {
      name: "State",
      by: (member) => member.state ?? "",
      order: (member) => stateOrder(member, statuses.get(member.name)),
      cell: (member) => (
        <>
          {memberTag(member)} {isLarge && hasProblem(statuses.get(member.name)) && <Tag tone="warn">degraded</Tag>}
        </>
      ),
    },
    {
      name: "Partitions",
      number: true,
      by: (member) => member.owned ?? 0,
      title: "Partitions owned by this node",
      cell: (member) => (
        <>
          {count(member.owned)}
          <Share part={(member.owned ?? 0) / total} />
        </>
      ),
    },
    {
      name: "Entities",
      number: true,
      by: (member) => member.load ?? 0,
      cell: (member) => (isLive(member) ? count(member.load) : "–"),
    },
    {
      name: "Calls /s",
      number: true,
      by: (member) => num(statuses.get(member.name)?.calls_per_s),
      cell: (member) => (statuses.has(member.name) ? count(statuses.get(member.name)!.calls_per_s) : "–"),
    },
    { name: "Zone", by: (member) => member.zone ?? "", cell: (member) => member.zone || "–" },
    { name: "Version", by: (member) => [member.version, member.revision].filter(Boolean).join(" ") },
  ];
  if ([...statuses.values()].some((status) => status.machine))
    columns.splice(1, 0, { name: "Machine", by: (member) => statuses.get(member.name)?.machine || "–" });
  return (
    <Table
      label="Nodes"
      rows={members.members ?? []}
      rowKey={(member) => member.name}
      columns={columns}
      sort={isLarge ? "State" : "Node"}
      filter={(members.members?.length ?? 0) > 8 ? "Find a node" : undefined}
      empty="There are no nodes."
    />
  );
}

/** boxes undefined: the nodes have not been heard. some: not all nodes were asked. */
function Verdict({ boxes, some }: { boxes: Box[] | undefined; some: boolean }) {
  if (!boxes) return <Tag>health unknown</Tag>;
  if (boxes[0]) return <Tag tone={toneOf(boxes[0])}>{plural(boxes.length, "problem")}</Tag>;
  return some ? <Tag>the nodes shown are healthy</Tag> : <Tag tone="ok">cluster healthy</Tag>;
}

function useHealth() {
  const { members, nodes, shown, stale } = useCluster();
  const statuses = usePoll(`statuses ${shown.join(" ")}`, 2000, () =>
    fromAll(shown, (node) => askNode<NodeStatus>(node, "status")),
  );
  const conditions = statuses.data && conditionsOf(members, statuses.data, shown);
  const verdict = (
    <Verdict boxes={stale || statuses.error ? undefined : conditions} some={nodes.length > shown.length} />
  );
  return { statuses, conditions, verdict };
}

/** The cluster's health, for other pages. */
export function HealthLink() {
  return (
    <span class="end">
      {useHealth().verdict} <a href={href("cluster")}>Show the cluster</a>
    </span>
  );
}

/** Returns the failed calls of all nodes in a second, as the mean of the last ten; NaN: it is not known. */
function failedOf(all: Lines[]): number {
  const means = all
    .map((lines) => (lines.values.get("errors") ?? []).slice(-10).filter((value) => value >= 0))
    .filter((values) => values.length > 0)
    .map((values) => values.reduce((sum, value) => sum + value) / values.length);
  return means.length > 0 ? means.reduce((sum, mean) => sum + mean) : NaN;
}

export function ClusterPage() {
  const { members, nodes, shown } = useCluster();
  const { span, picker } = useSpan();
  const { statuses, conditions, verdict } = useHealth();
  const ring = useRing(`${members.owners_hash} ${members.ring_hash}`);
  const minute = useSeries(shown, "minute", ["errors", "latency_p99", "loss_window"]);
  const all = statuses.data ?? new Map<string, NodeStatus>();
  const sum = (pick: (status: NodeStatus) => number) =>
    all.size > 0 ? [...all.values()].reduce((total, status) => total + pick(status), 0) : NaN;
  const worst = (name: string) =>
    Math.max(...[...(minute.data?.values() ?? [])].map((lines) => last(lines, name)).filter((value) => value >= 0));
  const known = (value: number, text: (value: number) => string) => (Number.isFinite(value) ? text(value) : "–");
  const gone = (members.members ?? []).filter((member) => !isLive(member) && member.state === "dead");
  const failed = failedOf([...(minute.data?.values() ?? [])]);
  const first = [...all.values()][0];

  return (
    <>
      <header class="row">
        <h1>{first?.cluster || "The cluster"}</h1>
        {verdict}
        <div class="end">{picker}</div>
      </header>
      <LoadError error={statuses.error} at={statuses.at} />
      <dl class="figures card">
        <Figure
          name="Failed calls"
          value={known(failed, digits)}
          unit="/s"
          tone={failed > 0 ? "warn" : ""}
          title="Calls with a status other than OK in the last 10 s; see the Kinds page for details"
        />
        <Figure
          name="p99 latency"
          value={known(worst("latency_p99") || NaN, time)}
          title="On the slowest node, in the last second; – means no calls"
        />
        <Figure
          name="Calls"
          value={known(
            sum((status) => num(status.calls_per_s)),
            count,
          )}
          unit="/s"
        />
        <Figure
          name="Nodes"
          value={count(nodes.length)}
          unit={gone.length > 0 ? `and ${gone.length} dead` : undefined}
        />
        <Figure
          name="Entities in memory"
          value={known(
            sum((status) => num(status.entities_resident)),
            count,
          )}
        />
        <Figure
          name="Entity memory"
          value={known(
            sum((status) => num(status.memory_bytes)),
            bytes,
          )}
        />
        <Figure
          name="Oldest unsaved change"
          value={known(worst("loss_window"), time)}
          title="Age of the oldest acknowledged, unsaved change: what a machine failure could lose at ack level memory"
        />
      </dl>
      <Conditions conditions={conditions ?? []} />
      <div class="overview">
        <RingCard ring={ring} />
        <div class="stack">
          <section class="card stack">
            <h2>Nodes</h2>
            <Nodes statuses={all} />
          </section>
          <section class="card stack">
            <h2>Moves</h2>
            <Moves lately={ring.lately} />
          </section>
        </div>
      </div>
      <Charts charts={CHARTS} span={span} />
    </>
  );
}
