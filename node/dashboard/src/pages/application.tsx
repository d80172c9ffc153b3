// The first page: what fails in the application, what is parked, and how its kinds are doing.
import { askNode } from "../ask";
import { fromBase64, plural } from "../format";
import { Loaded, Tag } from "../parts/bits";
import { FailureTable, Omissions, useFailures } from "../parts/failures";
import { EntityLink } from "../parts/links";
import { Table, type Column } from "../parts/table";
import { usePoll } from "../poll";
import type { ParkedEntity } from "../types";
import { HealthLink } from "./cluster";
import { KindTable } from "./kinds";

const PARKED: Column<ParkedEntity>[] = [
  { name: "Entity", by: (row) => row.entity, cell: (row) => <EntityLink name={`${row.kind}/${fromBase64(row.id)}`} /> },
  { name: "Parked", number: true, by: (row) => row.parked },
];

function Parked() {
  const parked = usePoll("parked", 10_000, () =>
    askNode<{ entities?: ParkedEntity[]; more?: boolean }>("", "planned", { parked: true }),
  );
  return (
    <section class="card stack">
      <header>
        <h2>Parked work</h2>
        <p class="soft">Messages, reminders and tasks that wait for an operator, in the whole cluster.</p>
      </header>
      <Loaded from={parked}>
        {({ entities = [] }) => (
          <Table
            label="Parked work"
            rows={entities}
            rowKey={(row) => `${row.kind}/${row.id}`}
            columns={PARKED}
            sort="-Parked"
            empty="Nothing is parked."
          />
        )}
      </Loaded>
      {parked.data?.more && (
        <p class="soft">
          There is more; see <code>troupe outbox</code>.
        </p>
      )}
    </section>
  );
}

export function ApplicationPage() {
  const report = useFailures({ examples: 1 });
  const failed = report.data?.failures.reduce((sum, group) => sum + group.count, 0) ?? 0;
  return (
    <>
      <header class="row">
        <h1>Application</h1>
        {failed > 0 && <Tag tone="bad">{plural(failed, "failure")}</Tag>}
        <HealthLink />
      </header>
      <section class="card stack">
        <header>
          <h2>Failures</h2>
          <p class="soft">
            Grouped by cause, since each node's start.
            {report.data?.hasReplaced && " The oldest groups have been dropped."}
          </p>
        </header>
        <Loaded from={report}>
          {(data) => (
            <>
              <Omissions report={data} />
              <FailureTable label="Failures" groups={data.failures} empty="No failures have been reported." />
            </>
          )}
        </Loaded>
      </section>
      <div class="columns halves">
        <Parked />
        {report.data && (
          <section class="card stack">
            <header>
              <h2>Refusals</h2>
              <p class="soft">Calls that the application has turned down on purpose.</p>
            </header>
            <FailureTable label="Refusals" groups={report.data.refusals} empty="No refusals have been reported." />
          </section>
        )}
      </div>
      <section class="card stack">
        <h2>Kinds</h2>
        <KindTable />
      </section>
    </>
  );
}
