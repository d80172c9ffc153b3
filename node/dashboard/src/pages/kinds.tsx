// All kinds, and one of them: how its calls fare, on one node or on all together.
import { askNode } from "../ask";
import { useCluster } from "../cluster";
import { count, digits, plural, time } from "../format";
import { Empty, Figure, Loaded, Tag } from "../parts/bits";
import { Entities } from "../parts/entities";
import { addHeats, HeatMap } from "../parts/heat";
import { MinuteChart } from "../parts/minutes";
import { Table, type Column } from "../parts/table";
import { fromAll, usePoll } from "../poll";
import { flowsOf, type KindFlow, type MethodFlow, type Sample } from "../rates";
import { href } from "../route";
import type { Heat, Kinds, Method, Rates } from "../types";

function useFlows() {
  const { shown } = useCluster();
  return usePoll<Sample>(`rates ${shown.join(" ")}`, 2000, async (old) => ({
    now: await fromAll(shown, (node) => askNode<Rates>(node, "rates")),
    before: old?.now,
  }));
}

const latency = (ms: number) => (Number.isNaN(ms) ? "–" : time(ms));
const percent = (errors: number, calls: number) =>
  errors === 0 || calls === 0 ? "0 %" : `${digits((100 * errors) / calls)} %`;

function state(flow: KindFlow | undefined, open: boolean) {
  if (flow?.held.length) return <Tag tone="bad">refused</Tag>;
  return open ? <Tag tone="ok">open</Tag> : <Tag tone="warn">not open yet</Tag>;
}

export function KindTable() {
  const { node } = useCluster();
  const flows = useFlows();
  const kinds = usePoll(`kinds ${node}`, 10_000, () => askNode<Kinds>(node, "kinds"));
  const isOpen = (name: string) => kinds.data?.kinds?.find((kind) => kind.name === name)?.open ?? true;
  const columns: Column<KindFlow>[] = [
    {
      name: "Kind",
      by: (flow) => flow.kind,
      cell: (flow) => <a href={href("kind", [flow.kind], node)}>{flow.kind}</a>,
    },
    {
      name: "State",
      by: (flow) => (flow.held.length ? "refused" : ""),
      cell: (flow) => state(flow, isOpen(flow.kind)),
    },
    {
      name: "Failed",
      number: true,
      by: (flow) => flow.errors / (flow.calls || 1),
      cell: (flow) => percent(flow.errors, flow.calls),
      title: "Calls, messages, reminders, timers, hooks and task attempts that failed or were refused",
    },
    { name: "Calls /s", number: true, by: (flow) => flow.callsPerS || 0, cell: (flow) => count(flow.callsPerS) },
    { name: "Median", number: true, by: (flow) => flow.p50 || 0, cell: (flow) => latency(flow.p50) },
    {
      name: "p99",
      number: true,
      by: (flow) => flow.p99 || 0,
      cell: (flow) => latency(flow.p99),
      title: "99th percentile of call latency",
    },
    { name: "Crashes", number: true, by: (flow) => flow.crashes, cell: (flow) => count(flow.crashes) },
    { name: "In memory", number: true, by: (flow) => flow.entities, cell: (flow) => count(flow.entities) },
  ];
  return (
    <Loaded from={flows}>
      {(sample) => (
        <Table
          label="Kinds"
          rows={flowsOf(sample)}
          rowKey={(flow) => flow.kind}
          columns={columns}
          sort="-Calls /s"
          filter="Find a kind"
          empty={
            <>
              No kinds are loaded. Start the nodes with a worker or a plugin, for example:{" "}
              <code>troupe-node --kinds gigbook.so</code>
            </>
          }
        />
      )}
    </Loaded>
  );
}

export function KindsPage() {
  return (
    <>
      <h1>Kinds</h1>
      <section class="card">
        <KindTable />
      </section>
    </>
  );
}

function Methods({ kind, flows }: { kind: string; flows: MethodFlow[] }) {
  const { node } = useCluster();
  const known = usePoll(`methods ${node} ${kind}`, 0, () => askNode<{ methods?: Method[] }>(node, "methods", { kind }));
  const declared = known.data?.methods ?? [];
  const others: Method[] = flows
    .filter((flow) => !declared.some(({ name }) => name === flow.method))
    .map((flow) => ({ name: flow.method }));
  const modeOf = (method: Method) => {
    if (others.includes(method)) return method.name.startsWith("$") ? "built in" : "internal";
    return method.read ? "reads" : method.durable ? "writes, then saves" : "writes";
  };
  const all = [...declared, ...others].map((method) => ({
    ...method,
    mode: modeOf(method),
    flow: flows.find((flow) => flow.method === method.name),
  }));
  type Row = (typeof all)[number];
  const columns: Column<Row>[] = [
    { name: "Method", by: (row) => row.name, cell: (row) => <span class="mono">{row.name}</span> },
    { name: "Mode", by: (row) => row.mode },
    {
      name: "Calls /s",
      number: true,
      by: (row) => row.flow?.perSecond || 0,
      cell: (row) => count(row.flow?.perSecond),
    },
    { name: "Calls", number: true, by: (row) => row.flow?.calls ?? 0, cell: (row) => count(row.flow?.calls) },
    {
      name: "Failed",
      number: true,
      by: (row) => row.flow?.errors ?? 0,
      cell: (row) => (
        <>
          {count(row.flow?.errors)}
          {row.flow?.worst && <div class="soft small">mostly {row.flow.worst}</div>}
        </>
      ),
    },
    {
      name: "Example",
      by: (row) => row.request ?? "",
      cell: (row) => (row.request ? <code class="example">{row.request}</code> : "–"),
    },
  ];
  return (
    <section class="card stack">
      <h2>Methods</h2>
      <Loaded from={known}>
        {() => (
          <Table
            label="Methods"
            rows={all}
            rowKey={(row) => row.name}
            columns={columns}
            sort="-Calls"
            empty="The kind has no methods."
          />
        )}
      </Loaded>
    </section>
  );
}

export function KindPage({ kind }: { kind: string }) {
  const { node, shown } = useCluster();
  const flows = useFlows();
  const flow = flows.data && flowsOf(flows.data).find((one) => one.kind === kind);
  const heats = usePoll(`heat ${kind} ${shown.join(" ")}`, 10_000, () =>
    fromAll(shown, (name) => askNode<Heat>(name, "heat", { kind })),
  );
  return (
    <>
      <header class="row">
        <h1>{kind}</h1>
        {flow && state(flow, true)}
        <a class="end" href={href("kinds", [], node)}>
          All kinds
        </a>
      </header>
      {flow?.held.map((why) => (
        <p key={why} class="notice bad">
          The circuit breaker is open on {why}. Calls are rejected until it closes automatically. See the log for the
          crashes.
        </p>
      ))}
      <Loaded from={flows}>
        {() =>
          flow ? (
            <dl class="figures card">
              <Figure name="Calls" value={count(flow.callsPerS)} unit="/s" />
              <Figure name="Median" value={latency(flow.p50)} />
              <Figure name="p99 latency" value={latency(flow.p99)} />
              <Figure name="p99.9 latency" value={latency(flow.p999)} />
              <Figure
                name="Failed"
                value={percent(flow.errors, flow.calls)}
                unit={`of ${plural(flow.calls, "call")}`}
              />
              <Figure name="Crashes" value={count(flow.crashes)} tone={flow.crashes > 0 ? "warn" : ""} />
              <Figure
                name="In memory"
                value={count(flow.entities)}
                unit={flow.entities === 1 ? "entity" : "entities"}
              />
            </dl>
          ) : (
            <Empty>
              None of the selected nodes has the kind “{kind}”. <a href={href("kinds")}>Show all kinds.</a>
            </Empty>
          )
        }
      </Loaded>
      <Methods kind={kind} flows={flow?.methods ?? []} />
      <Entities kind={kind} />
      <Loaded from={heats}>
        {(all) => {
          const heat = addHeats([...all.values()]);
          return (
            heat && (
              <>
                <MinuteChart heat={heat} />
                <HeatMap heat={heat} />
              </>
            )
          );
        }}
      </Loaded>
    </>
  );
}
