// One node: what it is, how it does, what it costs.
import { askNode } from "../ask";
import { hueOf, useCluster } from "../cluster";
import { bytes, count, num, plural, time } from "../format";
import { Figure, Loaded, Tag, type Tone } from "../parts/bits";
import { Charts, useSpan, type ChartOf } from "../parts/charts";
import { Conditions, conditionsOfNodes } from "../parts/conditions";
import { usePoll } from "../poll";
import type { NodeStatus } from "../types";

const CHARTS: ChartOf[] = [
  {
    title: "Calls",
    lines: [
      ["calls", "answered"],
      ["errors", "failed"],
      ["forwarded", "forwarded"],
    ],
  },
  {
    title: "Latency",
    lines: [
      ["latency_p50", "median"],
      ["latency_p99", "p99"],
    ],
  },
  { title: "CPU", lines: [["cpu", "of one core"]] },
  { title: "Loop lag", lines: [["loop_lag", "lag"]] },
  {
    title: "Memory",
    lines: [
      ["process_memory", "process"],
      ["entity_memory", "entities"],
    ],
  },
  {
    title: "Entities",
    lines: [
      ["resident", "in memory"],
      ["dirty", "unsaved"],
      ["loading", "loading"],
    ],
  },
  {
    title: "Queues",
    lines: [
      ["waiting", "calls"],
      ["gated", "replies awaiting commit"],
    ],
  },
  {
    title: "Moved partitions",
    lines: [
      ["partitions_in", "in"],
      ["partitions_out", "out"],
    ],
  },
  { title: "Connections", lines: [["connections", "open"]] },
];

const TONES: Record<string, Tone> = {
  serving: "ok",
  starting: "accent",
  suspended: "bad",
  draining: "warn",
  stopping: "warn",
};

const since = (ms: number) =>
  ms < 60_000
    ? time(ms)
    : ms < 7_200_000
      ? plural(Math.floor(ms / 60_000), "minute")
      : ms < 172_800_000
        ? plural(Math.floor(ms / 3_600_000), "hour")
        : plural(Math.floor(ms / 86_400_000), "day");

function Facts({ status }: { status: NodeStatus }) {
  return (
    <div class="card columns">
      <dl class="facts">
        <dt>Address</dt>
        <dd class="mono">{status.address || "–"}</dd>
        {status.peer_address && (
          <>
            <dt>Peer address</dt>
            <dd class="mono">{status.peer_address}</dd>
          </>
        )}
        <dt>Version</dt>
        <dd>
          {[status.version, status.revision].filter(Boolean).join(" ")}
          {status.zone && <>, zone {status.zone}</>}
        </dd>
      </dl>
      <dl class="facts">
        <dt>Uptime</dt>
        <dd>
          {since(num(status.uptime_ms))}, generation {count(status.generation)}
        </dd>
        <dt>Kinds</dt>
        <dd>{(status.kinds ?? []).join(", ") || "none"}</dd>
        <dt>Store</dt>
        <dd class="mono">{status.store}</dd>
      </dl>
    </div>
  );
}

export function NodePage({ name }: { name: string }) {
  const { members } = useCluster();
  const { span, picker } = useSpan();
  const polled = usePoll(`status ${name}`, 2000, () => askNode<NodeStatus>(name, "status"));
  return (
    <>
      <header class="row">
        <h1 class="node">
          <i style={{ background: `var(--hue-${hueOf(members, name)})` }} />
          {name}
        </h1>
        {polled.data && <Tag tone={TONES[polled.data.state ?? ""] ?? ""}>{polled.data.state}</Tag>}
        <div class="end">{picker}</div>
      </header>
      <Loaded from={polled}>
        {(status) => (
          <>
            <Conditions conditions={conditionsOfNodes([status])} />
            <dl class="figures card">
              <Figure name="Calls" value={count(status.calls_per_s)} unit="/s" />
              <Figure
                name="Partitions"
                value={count(status.partitions_owned)}
                unit={`of ${count(status.partitions)}`}
              />
              <Figure name="Entities in memory" value={count(status.entities_resident)} />
              <Figure name="Entity memory" value={bytes(status.memory_bytes)} />
              <Figure name="Lease renewed" value={time(status.lease_age_ms)} unit="ago" />
              <Figure
                name="Crashes"
                value={count(status.crashes)}
                tone={num(status.crashes) > 0 ? "warn" : ""}
                title="Entity crashes since the node started"
              />
            </dl>
            <Facts status={status} />
          </>
        )}
      </Loaded>
      <Charts charts={CHARTS} span={span} />
    </>
  );
}
