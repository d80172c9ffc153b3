// Where changes are that the store does not have yet: each node's trail, and its backups.
import { bytes, count, num } from "../format";
import type { NodeStatus } from "../types";
import { NodeName, Tag } from "./bits";
import { Table, type Column } from "./table";

const BACKUPS_LISTED = 8;

function trailOf({ copies }: NodeStatus) {
  if (!num(copies?.trail_bytes_max)) return <Tag tone="warn">none</Tag>;
  return `${bytes(copies?.trail_bytes)} of ${bytes(copies?.trail_bytes_max)}`;
}

function backupsOf({ copies }: NodeStatus): string {
  const backups = (copies?.peers ?? []).filter((peer) => peer.partitions);
  if (backups.length > BACKUPS_LISTED)
    return `${backups.length} nodes (${count(backups.reduce((sum, peer) => sum + num(peer.partitions), 0))})`;
  return backups.map((peer) => `${peer.node} (${count(peer.partitions)})`).join(", ") || "none";
}

const COLUMNS: Column<NodeStatus>[] = [
  { name: "Node", by: (row) => row.name ?? "", cell: (row) => <NodeName name={row.name} /> },
  { name: "Trail", by: (row) => num(row.copies?.trail_bytes), cell: trailOf },
  { name: "Backups (partitions)", by: backupsOf },
  {
    name: "Replies at replica",
    number: true,
    by: (row) => num(row.copies?.replica_replies),
    cell: (row) => count(row.copies?.replica_replies),
  },
  {
    name: "Served as durable",
    number: true,
    by: (row) => num(row.copies?.replica_as_durable),
    cell: (row) => count(row.copies?.replica_as_durable),
  },
  {
    name: "Held for others",
    number: true,
    by: (row) => num(row.copies?.held_bytes),
    cell: (row) => bytes(row.copies?.held_bytes),
  },
];

export function Copies({ nodes }: { nodes: NodeStatus[] }) {
  return (
    <section class="card stack">
      <h2>Copies of unsaved changes</h2>
      <Table
        label="Copies"
        rows={nodes}
        rowKey={(row) => row.name ?? ""}
        columns={COLUMNS}
        sort="Node"
        empty="No node is responding."
      />
      <p class="soft">
        The trail survives a process crash, and a backup survives a machine failure. A node gets backups with its first
        call at ack level <code>replica</code>.
      </p>
    </section>
  );
}
