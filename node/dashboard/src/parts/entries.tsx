// An entity's tables and logs, one page at a time. Pages are addressed by key, so a collection's size does not matter.
import { useEffect, useState } from "preact/hooks";
import { Refused } from "troupe/browser";
import { callEntity } from "../ask";
import { usePoll } from "../poll";
import { Empty, Loaded } from "./bits";
import { Json } from "./json";

const ROWS = 20;
const RETRY_MS = 2000;

interface Collection {
  name: string;
  type: "table" | "log";
  revision: string;
}

interface Entry {
  key?: string;
  seq?: number;
  value?: unknown;
  /** Base64, instead of a value that is not JSON. */
  saved?: string;
  version: number;
}

type Key = string | number;
type Ask = <Reply>(request: object) => Promise<Reply>;

const keyOf = (entry: Entry): Key => entry.seq ?? entry.key ?? "";

/** Asks until there is an answer. Polling beyond that would keep the entity in memory. */
function useAnswer<T>(key: string, question: (before?: T) => Promise<T>) {
  const polled = usePoll(key, 0, question);
  useEffect(() => {
    const timer = polled.error && setTimeout(polled.again, RETRY_MS);
    return () => clearTimeout(timer);
  }, [polled.error]);
  return polled;
}

/** Reads the page that follows a key. Logs are read from their newest entry. */
async function readPage(ask: Ask, { name, type }: Collection, from: Key | undefined) {
  const range = type === "log" ? { before: from, reverse: true } : { after: from };
  const { entries, truncated } = await ask<{ entries: Entry[]; truncated?: boolean }>({
    name,
    limit: ROWS + 1,
    ...range,
  });
  return { rows: entries.slice(0, ROWS), hasMore: entries.length > ROWS || truncated === true };
}

function Rows({ collection, rows }: { collection: Collection; rows: Entry[] }) {
  if (rows.length === 0) return <Empty>No entries in this range.</Empty>;
  return (
    <div class="scroll" tabIndex={0} role="region" aria-label={`Entries of ${collection.name}`}>
      <table class="entries">
        <thead>
          <tr>
            <th scope="col">{collection.type === "log" ? "Seq" : "Key"}</th>
            <th scope="col">Value</th>
            <th scope="col" class="number">
              Version
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.map((entry) => (
            <tr key={keyOf(entry)}>
              <td class="mono">{JSON.stringify(keyOf(entry))}</td>
              <td>
                <Json value={entry.saved === undefined ? entry.value : { base64: entry.saved }} />
              </td>
              <td class="number">{entry.version}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Pages({ ask, collection }: { ask: Ask; collection: Collection }) {
  const [cursors, setCursors] = useState<Key[]>([]);
  const isLog = collection.type === "log";
  const page = useAnswer(JSON.stringify(cursors), async () => ({
    ...(await readPage(ask, collection, cursors.at(-1))),
    revision: collection.revision,
  }));
  // Rows must not move while someone reads them, so a change only offers a refresh.
  const isOutdated = page.data && page.data.revision !== collection.revision;
  const last = page.data?.hasMore ? page.data.rows.at(-1) : undefined;
  const jump = (event: SubmitEvent) => {
    event.preventDefault();
    const text = String(new FormData(event.currentTarget as HTMLFormElement).get("from"));
    setCursors(text === "" ? [] : [isLog ? Number(text) : text]);
  };
  return (
    <section class="card stack" aria-label={`${collection.type} ${collection.name}`}>
      <h2>
        {isLog ? "Log" : "Table"} <span class="mono">{collection.name}</span>
      </h2>
      <form class="row find" onSubmit={jump}>
        <label class="field">
          {isLog ? "Before seq" : "After key"}
          {isLog ? (
            <input name="from" type="number" min={1} />
          ) : (
            <input name="from" autocomplete="off" spellcheck={false} />
          )}
        </label>
        <button>Go</button>
        <button type="button" disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
          {isLog ? "Newer" : "Previous"}
        </button>
        <button type="button" disabled={!last} onClick={() => last && setCursors([...cursors, keyOf(last)])}>
          {isLog ? "Older" : "Next"}
        </button>
        <button type="button" disabled={!isOutdated} onClick={page.again}>
          Refresh
        </button>
      </form>
      <Loaded from={page}>{({ rows }) => <Rows collection={collection} rows={rows} />}</Loaded>
    </section>
  );
}

/** Lists the collections. There are none if the entity does not exist. */
async function list(ask: Ask): Promise<Collection[]> {
  try {
    return (await ask<{ collections: Collection[] }>({})).collections;
  } catch (error) {
    if (error instanceof Refused && error.status === "NOT_FOUND") return [];
    throw error;
  }
}

/** `version` is undefined unless the entity is running, because a request would load it. */
export function Collections({ kind, id, version }: { kind: string; id: string; version: string | undefined }) {
  const ask: Ask = (request) => callEntity(kind, id, "$entries", request);
  const all = useAnswer<Collection[]>("collections", async (before = []) =>
    version === undefined ? before : list(ask),
  );
  useEffect(all.again, [version]);
  if (!all.data && !all.error) return null;
  return (
    <Loaded from={all}>{(found) => found.map((one) => <Pages key={one.name} ask={ask} collection={one} />)}</Loaded>
  );
}
