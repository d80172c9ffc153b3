// What is watched and published; and an ear for a single topic.
import { useEffect, useState } from "preact/hooks";
import type { News } from "troupe/browser";
import { askNode, troupe } from "../ask";
import { useCluster } from "../cluster";
import { bytes, clock, count, num, time } from "../format";
import { Empty, Figure, Loaded, NodeName } from "../parts/bits";
import { Charts, useSpan, type ChartOf } from "../parts/charts";
import { Json } from "../parts/json";
import { Table, type Column } from "../parts/table";
import { fromAll, usePoll } from "../poll";
import type { NodeStatus, NodeTopics } from "../types";

const CHARTS: ChartOf[] = [
  { title: "Published events", lines: [["published", "events"]] },
  { title: "Watched topics", lines: [["topics_watched", "topics"]] },
  { title: "Waiting watchers", lines: [["polls", "watchers"]] },
];
const HEARD_MAX = 100;

interface Heard {
  number: number;
  at: number;
  what: "view" | "event" | "gap";
  told: unknown;
}

/** What was said, without the topic, which is known. */
function heardOf({ event, now, missed }: News): Pick<Heard, "what" | "told"> {
  const value: unknown = now ?? event;
  const told = missed ? { ...(typeof value === "object" ? value : { value }), missed } : value;
  return { what: now !== undefined ? "view" : event !== undefined ? "event" : "gap", told };
}

function Ear() {
  const [topic, setTopic] = useState("");
  const [heard, setHeard] = useState<Heard[]>([]);
  const [why, setWhy] = useState("");
  useEffect(() => {
    setHeard([]);
    setWhy("");
    if (!topic) return;
    let number = 0;
    const watch = troupe.watch(topic, {
      hear: (news) =>
        setHeard((old) => [{ number: number++, at: Date.now(), ...heardOf(news) }, ...old].slice(0, HEARD_MAX)),
      connected: (is) => setWhy(is ? "" : "Connection lost. The watch resumes after reconnecting."),
      refused: (refusal) => setWhy(refusal.message),
    });
    return () => watch.close();
  }, [topic]);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    setTopic(String(new FormData(event.currentTarget as HTMLFormElement).get("topic")).trim());
  };
  return (
    <section class="card stack">
      <h2>Listen to a topic</h2>
      <form class="row find" onSubmit={submit}>
        <label class="field grow">
          Topic <input name="topic" placeholder="venue:42" autocomplete="off" spellcheck={false} />
        </label>
        <button>{topic ? "Switch topic" : "Listen"}</button>
        {topic && (
          <button type="button" onClick={() => setTopic("")}>
            Stop
          </button>
        )}
      </form>
      {why && (
        <p class="notice bad" role="alert">
          {why}
        </p>
      )}
      {topic && heard.length === 0 && !why && (
        <Empty>
          Listening to {topic}. Published events appear here.
          {topic.includes("/") && !topic.includes(":") && " The topic of an entity has a colon: venue:42."}
        </Empty>
      )}
      {heard.length > 0 && (
        <ol class="lines" aria-live="polite">
          {heard.map((one) => (
            <li key={one.number} class="flash">
              <time>{clock(one.at)}</time> <b>{one.what}</b>{" "}
              <div class="grow">
                <Json value={one.told} />
              </div>
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}

export function TopicsPage() {
  const { shown } = useCluster();
  const { span, picker } = useSpan();
  const polled = usePoll(`topics ${shown.join(" ")}`, 2000, () =>
    fromAll(shown, (node) => askNode<NodeStatus>(node, "status")),
  );
  type Row = NodeTopics & { node: string };
  const column = (
    name: string,
    pick: (row: Row) => number,
    title: string,
    text: (value: number) => string = count,
  ): Column<Row> => ({ name, number: true, title, by: pick, cell: (row) => text(pick(row)) });
  const columns: Column<Row>[] = [
    { name: "Node", by: (row) => row.node, cell: (row) => <NodeName name={row.node} /> },
    column("Owned topics", (row) => num(row.owned), "Watched topics owned by this node"),
    column("Watched", (row) => num(row.watched), "Topics that clients of this node watch"),
    column("Watchers", (row) => num(row.polls), "Requests waiting for events"),
    column("Followers", (row) => num(row.followers), "Other nodes that follow this node's topics"),
    column("Events /s", (row) => num(row.published_per_s), "Events published to watched topics"),
    column("Lag", (row) => num(row.lag_ms), "Delay of events from other nodes", time),
    column("Memory", (row) => num(row.memory_bytes), "Memory used by buffered events and views", bytes),
  ];
  return (
    <>
      <header class="row">
        <h1>Topics</h1>
        <div class="end">{picker}</div>
      </header>
      <Loaded from={polled}>
        {(all) => {
          const rows = [...all].map(([node, status]) => ({ ...status.topics, node }));
          const sum = (pick: (row: Row) => unknown) => rows.reduce((total, row) => total + num(pick(row) as string), 0);
          return (
            <>
              <dl class="figures card">
                <Figure name="Watched topics" value={count(sum((row) => row.owned))} />
                <Figure name="Watchers" value={count(sum((row) => row.polls))} />
                <Figure name="Events" value={count(sum((row) => row.published_per_s))} unit="/s" />
              </dl>
              <section class="card">
                <Table
                  label="Topics by node"
                  rows={rows}
                  rowKey={(row) => row.node}
                  columns={columns}
                  sort="Node"
                  empty="No node is responding."
                />
              </section>
            </>
          );
        }}
      </Loaded>
      <Ear />
      <Charts charts={CHARTS} span={span} />
    </>
  );
}
