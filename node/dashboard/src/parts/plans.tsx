// An entity's tasks, reminders, pending durable messages and timers.
import { callEntity } from "../ask";
import { count, moment, num, relative, time } from "../format";
import { usePoll } from "../poll";
import type { Inspect, PlannedMessage, PlannedReminder, Plans } from "../types";
import { Empty, Tag } from "./bits";
import { Table, type Column } from "./table";
import { TaskTable } from "./tasks";

/** Says that a table has only the first page, and which command lists the rest. */
function Rest({ shown = 0, total = 0, command }: { shown?: number; total?: number; command: string }) {
  if (total <= shown) return null;
  return (
    <p class="soft">
      The first {count(shown)} of {count(total)}. For all of them, use <code>troupe {command}</code>.
    </p>
  );
}

export function EntityPlans({ kind, id, told }: { kind: string; id: string; told: Inspect }) {
  const unknown =
    told.phase === "absent" && "Unknown while the entity is not in memory. The Store page lists pending work.";
  const some = (told.reminders ?? 0) + (told.messages ?? 0) > 0;
  const plans = usePoll(some ? `plans ${kind}/${id}` : undefined, 3000, () =>
    callEntity<Plans>(kind, id, "$plans", {}),
  );
  const parked = (on: boolean | undefined) => on && <Tag tone="bad">parked</Tag>;
  const reminders: Column<PlannedReminder>[] = [
    { name: "Reminder", by: (row) => row.name ?? "" },
    {
      name: "Due",
      by: (row) => num(row.due_ms),
      cell: (row) => <span title={moment(row.due_ms)}>{relative(row.due_ms)}</span>,
    },
    {
      name: "Repeats",
      by: (row) => num(row.period_ms),
      cell: (row) =>
        row.cron ? (
          <>
            <code>{row.cron}</code> {row.zone}
          </>
        ) : num(row.period_ms) ? (
          `every ${time(row.period_ms)}`
        ) : (
          "once"
        ),
    },
    {
      name: "Failed",
      number: true,
      by: (row) => row.attempts ?? 0,
      cell: (row) => (
        <>
          {count(row.attempts)} {parked(row.parked)}
        </>
      ),
    },
  ];
  const messages: Column<PlannedMessage>[] = [
    { name: "To", by: (row) => row.to ?? "", cell: (row) => <span class="mono">{row.to}</span> },
    { name: "Method", by: (row) => row.method ?? "" },
    {
      name: "Attempts",
      number: true,
      by: (row) => row.attempts ?? 0,
      cell: (row) => (
        <>
          {count(row.attempts)} {row.status && row.status !== "OK" ? row.status : ""}
        </>
      ),
    },
    {
      name: "State",
      by: (row) => (row.parked ? "parked" : row.sent ? "in flight" : "queued"),
      cell: (row) => parked(row.parked) || (row.sent ? "in flight" : "queued"),
    },
  ];
  return (
    <>
      <section class="card stack">
        <h2>Tasks</h2>
        <TaskTable
          tasks={plans.data?.tasks ?? []}
          empty={
            unknown
              ? "Unknown while the entity is not in memory. See the Tasks page."
              : (plans.error?.message ?? "No tasks.")
          }
          changed={plans.again}
        />
        <Rest shown={plans.data?.tasks?.length} total={plans.data?.tasks_total} command="tasks --limit" />
      </section>
      <div class="columns">
        <section class="card stack">
          <h2>Reminders</h2>
          <Table
            label="Reminders"
            rows={plans.data?.reminders ?? []}
            rowKey={(row) => row.name ?? ""}
            columns={reminders}
            sort="Due"
            empty={unknown || (plans.error?.message ?? "No reminders.")}
          />
          <Rest shown={plans.data?.reminders?.length} total={plans.data?.reminders_total} command="reminders --json" />
        </section>
        <section class="card stack">
          <h2>Outbox</h2>
          <Table
            label="Pending messages"
            rows={plans.data?.messages ?? []}
            rowKey={(row) => JSON.stringify(row)}
            columns={messages}
            sort="To"
            empty={unknown || (plans.error?.message ?? "No pending durable messages.")}
          />
          <Rest shown={plans.data?.messages?.length} total={plans.data?.messages_total} command="outbox --json" />
        </section>
        <section class="card stack">
          <h2>Timers</h2>
          {told.timers?.length ? (
            <ul class="plain">
              {told.timers.map((timer) => (
                <li key={timer.name}>
                  {timer.name}, in {time(timer.due_in_ms)}
                </li>
              ))}
            </ul>
          ) : (
            <Empty>No timers.</Empty>
          )}
        </section>
      </div>
    </>
  );
}
