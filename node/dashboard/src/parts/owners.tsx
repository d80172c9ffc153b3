// How a partition came to its owner, in sentences.
import { askNode } from "../ask";
import { moment } from "../format";
import { usePoll } from "../poll";
import type { History, OwnerChange } from "../types";
import { Loaded, NodeName } from "./bits";

const CHANGES_MAX = 5;

/** Why, as the store tells it. */
function because(change: OwnerChange): string {
  const who = change.previous || "the previous owner";
  const causes: Record<string, string> = {
    first: "first assignment",
    left: `${who} had left`,
    dead: `${who} had died`,
    restart: "the node was restarted",
    join: `${who} handed it over to rebalance`,
    drain: `${who} was drained`,
  };
  return causes[change.cause ?? ""] ?? change.cause ?? "unknown reason";
}

export function Changes({ partition }: { partition: number }) {
  const history = usePoll(`history ${partition}`, 0, () => askNode<History>("", "history", { partition }));
  return (
    <Loaded from={history}>
      {(told) => (
        <ol class="history">
          {(told.changes ?? []).slice(0, CHANGES_MAX).map((change) => (
            <li key={String(change.epoch)}>
              <time class="soft">{moment(change.at_ms)}</time> <NodeName name={change.owner} />{" "}
              <span>took it: {because(change)}.</span>
            </li>
          ))}
          {(told.changes ?? []).length === 0 && <li class="soft">No ownership changes are recorded.</li>}
        </ol>
      )}
    </Loaded>
  );
}

export function PartitionHistory({
  partition,
  onPick,
}: {
  partition: number | undefined;
  onPick: (partition: number | undefined) => void;
}) {
  return (
    <div class="stack">
      <label class="row">
        History of partition
        <input
          type="number"
          min={0}
          max={4095}
          placeholder="0–4095"
          value={partition ?? ""}
          onInput={(event) => {
            const value = event.currentTarget.valueAsNumber;
            onPick(value >= 0 && value <= 4095 ? Math.floor(value) : undefined);
          }}
        />
      </label>
      {partition !== undefined && <Changes partition={partition} />}
    </div>
  );
}
