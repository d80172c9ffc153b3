// Queues and outcomes by task name, and the current tasks.
import { askNode } from "../ask";
import { useCluster } from "../cluster";
import { count, num, shortList, time } from "../format";
import { Loaded, Tag, LoadError } from "../parts/bits";
import { Table, type Column } from "../parts/table";
import { TaskTable } from "../parts/tasks";
import { fromAll, usePoll } from "../poll";
import { TASKS_MAX, mergeTasks, readSaved, sumByName } from "../tasks";
import type { SavedTasks, TaskStats, Tasks } from "../types";

const total = (name: string, field: keyof TaskStats): Column<TaskStats> => ({
  name,
  number: true,
  by: (row) => num(row[field]),
  cell: (row) => count(row[field]),
});

function Names({ nodes }: { nodes: Tasks[] }) {
  const nameCell = ({ name }: TaskStats) => {
    const lacking = nodes.filter((node) => node.names?.some((one) => one.name === name && one.queued && !one.workers));
    return (
      <>
        {name} {lacking.length > 0 && <Tag tone="bad">no worker on {shortList(lacking.map((one) => one.node))}</Tag>}
      </>
    );
  };
  const columns: Column<TaskStats>[] = [
    { name: "Task", by: (row) => row.name, cell: nameCell },
    total("Workers", "workers"),
    total("Running", "running"),
    total("Queued", "queued"),
    { ...total("Oldest wait", "oldest_wait_ms"), cell: (row) => (row.queued ? time(row.oldest_wait_ms) : "–") },
    total("OK", "succeeded"),
    total("Failed", "failed"),
    total("Cancelled", "cancelled"),
    total("Failed attempts", "errors"),
    total("Lost attempts", "losses"),
  ];
  return (
    <section class="card stack">
      <h2>By name</h2>
      <Table
        label="Tasks by name"
        rows={sumByName(nodes)}
        rowKey={(row) => row.name}
        columns={columns}
        sort="Task"
        empty="No worker has declared a task."
      />
      <p class="soft">Outcomes and attempts count from each node's start.</p>
    </section>
  );
}

export function TasksPage() {
  const cluster = useCluster();
  const live = usePoll(`tasks ${cluster.shown.join(" ")}`, 2000, () =>
    fromAll(cluster.shown, (node) => askNode<Tasks>(node, "tasks", { limit: TASKS_MAX })),
  );
  const saved = usePoll(cluster.node ? undefined : "saved tasks", 10_000, () =>
    readSaved((request) => askNode<SavedTasks>("", "saved_tasks", request)),
  );
  const changed = () => {
    live.again();
    saved.again();
  };
  return (
    <>
      <h1>Tasks</h1>
      <Loaded from={live}>
        {(all) => {
          const nodes = [...all.values()];
          const missing = cluster.node ? [] : cluster.nodes.filter((node) => !all.has(node));
          return (
            <>
              {missing.length > 0 && <p class="notice warn">This page does not include {shortList(missing)}.</p>}
              <Names nodes={nodes} />
              <section class="card stack">
                <h2>Current tasks</h2>
                <LoadError error={saved.error} at={saved.at} />
                <TaskTable
                  tasks={mergeTasks(nodes, saved.data?.tasks ?? [])}
                  withEntity
                  empty="No tasks."
                  changed={changed}
                />
                {cluster.node && <p class="soft">Select “All nodes” to include entities that are not in memory.</p>}
                {(saved.data?.next || nodes.some((node) => node.more)) && (
                  <p class="soft">
                    This list may be incomplete; <code>troupe tasks</code> searches all tasks.
                  </p>
                )}
              </section>
            </>
          );
        }}
      </Loaded>
    </>
  );
}
