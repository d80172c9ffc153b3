// A kind's saved entities, one page at a time. Listing them loads none.
import { useState } from "preact/hooks";
import { askNode, hasStatus } from "../ask";
import { bytes, count, fromBase64, moment, num } from "../format";
import { readEntities } from "../paging";
import { usePoll } from "../poll";
import type { SavedEntity } from "../types";
import { Empty, Loaded } from "./bits";
import { EntityLink } from "./links";
import { Table, type Column } from "./table";

export function Entities({ kind }: { kind: string }) {
  const [cursors, setCursors] = useState<object[]>([]);
  const page = usePoll(JSON.stringify(cursors), 0, () =>
    readEntities((request) => askNode("", "saved_entities", { kind, ...request }), cursors.at(-1)),
  );
  const next = page.data?.next;
  const nameOf = (row: SavedEntity) => `${kind}/${fromBase64(row.id)}`;
  const columns: Column<SavedEntity>[] = [
    { name: "Entity", by: nameOf, cell: (row) => <EntityLink name={nameOf(row)} /> },
    {
      name: "Saved",
      number: true,
      by: (row) => num(row.saved_ms),
      cell: (row) => (num(row.saved_ms) ? moment(row.saved_ms) : "–"),
    },
    { name: "Version", number: true, by: (row) => num(row.version), cell: (row) => count(row.version) },
    { name: "State", number: true, by: (row) => num(row.state_bytes), cell: (row) => bytes(row.state_bytes) },
  ];
  return (
    <section class="card stack">
      <header class="row">
        <div>
          <h2>Entities</h2>
          <p class="soft">Page {cursors.length + 1}. Sorting applies within a page.</p>
        </div>
        <div class="row end">
          <button disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
            Previous
          </button>
          <button disabled={!next} onClick={() => next && setCursors([...cursors, next])}>
            Next
          </button>
          <button onClick={page.again}>Refresh</button>
        </div>
      </header>
      {hasStatus(page.error, "PERMISSION_DENIED") ? (
        <Empty>Listing entities needs the role operate.</Empty>
      ) : (
        <Loaded from={page}>
          {({ rows }) => (
            <Table
              label="Entities"
              rows={rows}
              rowKey={(row) => row.id}
              columns={columns}
              sort="Entity"
              empty={next ? "None found so far. Select Next to search further." : "No saved entities."}
            />
          )}
        </Loaded>
      )}
    </section>
  );
}
