// The ring as it changes: who owns what, what moves at this moment, and what has moved while one was looking.
import { useEffect, useRef, useState } from "preact/hooks";
import { askNode } from "../ask";
import { useCluster } from "../cluster";
import { bytes, clock, num, plural, time } from "../format";
import { fromAll, usePoll, type Polled } from "../poll";
import type { Ring, TransferBatch, Transfers } from "../types";
import { Loaded, NodeName, Tag } from "./bits";
import { PartitionHistory } from "./owners";
import { RingPicture } from "./ring";
import { changesOf, type Moved } from "./ring_layout";
import { Table, type Column } from "./table";

const LATELY_MAX = 4;
const FRESH_MS = 4000;

export interface Watched extends Polled<Ring> {
  /** Partitions that have changed hands a moment ago. */
  fresh: Set<number>;
  lately: (Moved & { at: number })[];
}

/** version: of the ring; when it changes, the ring is asked for again. */
export function useRing(version: string): Watched {
  const ring = usePoll("ring", 0, () => askNode<Ring>("", "ring"));
  const before = useRef<Ring | undefined>(undefined);
  const [fresh, setFresh] = useState(new Set<number>());
  const [lately, setLately] = useState<Watched["lately"]>([]);
  useEffect(() => {
    if (ring.data) ring.again();
  }, [version]);
  useEffect(() => {
    const changes = changesOf(before.current, ring.data);
    before.current = ring.data ?? before.current;
    if (changes.partitions.size === 0) return;
    setFresh(changes.partitions);
    setLately((old) => [...changes.moves.map((move) => ({ ...move, at: Date.now() })), ...old].slice(0, LATELY_MAX));
    const timer = setTimeout(() => setFresh(new Set()), FRESH_MS);
    return () => clearTimeout(timer);
  }, [ring.data]);
  return { ...ring, fresh, lately };
}

export function RingCard({ ring }: { ring: Watched }) {
  const [partition, setPartition] = useState<number>();
  return (
    <section class="card stack ring">
      <h2>Partition ownership</h2>
      <Loaded from={ring}>{(data) => <RingPicture ring={data} fresh={ring.fresh} onPick={setPartition} />}</Loaded>
      <PartitionHistory partition={partition} onPick={setPartition} />
    </section>
  );
}

export function Moves({ lately }: { lately: Watched["lately"] }) {
  const { shown } = useCluster();
  const transfers = usePoll(`transfers ${shown.join(" ")}`, 1500, () =>
    fromAll(shown, (node) => askNode<Transfers>(node, "transfers")),
  );
  type Move = TransferBatch & { from: string };
  return (
    <Loaded from={transfers}>
      {(all) => {
        const moves: Move[] = [...all].flatMap(([from, told]) =>
          (told.batches ?? []).filter((batch) => batch.out).map((batch) => ({ ...batch, from })),
        );
        const moved = [...all.values()].reduce((sum, told) => sum + num(told.partitions_in), 0);
        const freeze = Math.max(0, ...[...all.values()].map((told) => num(told.freeze_max_us)));
        const columns: Column<Move>[] = [
          { name: "From", by: (move) => move.from, cell: (move) => <NodeName name={move.from} /> },
          { name: "To", by: (move) => move.node ?? "", cell: (move) => <NodeName name={move.node} /> },
          {
            name: "Phase",
            by: (move) => move.phase ?? "",
            cell: (move) => <Tag tone="accent">{move.phase}</Tag>,
          },
          { name: "Partitions", number: true, by: (move) => move.partitions ?? 0 },
          { name: "Size", number: true, by: (move) => num(move.bytes), cell: (move) => bytes(move.bytes) },
        ];
        return (
          <>
            {moves.length === 0 && (
              <p class="soft">
                No transfers are in progress. Partitions move when a node joins, drains, leaves or dies.
              </p>
            )}
            {moves.length > 0 && (
              <Table
                label="Partition transfers"
                rows={moves}
                rowKey={(move) => `${move.from} ${move.node} ${move.phase} ${move.partitions}`}
                columns={columns}
                sort="From"
                empty=""
              />
            )}
            {lately.length > 0 && (
              <ol class="lines">
                {lately.map((move) => (
                  <li key={`${move.at} ${move.from} ${move.to}`} class="flash">
                    <time>{clock(move.at)}</time>
                    <span>{plural(move.partitions, "partition")}</span>
                    <span>
                      <NodeName name={move.from} /> → <NodeName name={move.to} />
                    </span>
                  </li>
                ))}
              </ol>
            )}
            {moved > 0 && (
              <p class="soft small">
                {plural(moved, "partition")} moved since the nodes were started. Calls were delayed by at most{" "}
                {time(freeze / 1000)}.
              </p>
            )}
          </>
        );
      }}
    </Loaded>
  );
}
