// How full each node's trail is.
import { bytes, num } from "../format";
import type { NodeStatus } from "../types";
import { NodeName, Tag } from "./bits";
import { Table, type Column } from "./table";

function trailOf({ copies }: NodeStatus) {
  if (!num(copies?.trail_bytes_max)) return <Tag tone="warn">none</Tag>;
  return `${bytes(copies?.trail_bytes)} of ${bytes(copies?.trail_bytes_max)}`;
}

const COLUMNS: Column<NodeStatus>[] = [
  { name: "Node", by: (row) => row.name ?? "", cell: (row) => <NodeName name={row.name} /> },
  { name: "Trail", by: (row) => num(row.copies?.trail_bytes), cell: trailOf },
];

export function Trails({ nodes }: { nodes: NodeStatus[] }) {
  return (
    <section class="card stack">
      <h2>Trails</h2>
      <Table
        label="Trails"
        rows={nodes}
        rowKey={(row) => row.name ?? ""}
        columns={COLUMNS}
        sort="Node"
        empty="No node is responding."
      />
      <p class="soft">A trail keeps unsaved changes through a process crash, but not through a machine failure.</p>
    </section>
  );
}
