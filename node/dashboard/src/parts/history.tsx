// An entity's history. It is not polled, because each read is audited and keeps the entity in memory.
import { useEffect, useState } from "preact/hooks";
import { callEntity, hasStatus } from "../ask";
import { moment } from "../format";
import { readHistory, type HistoryFilter, type HistoryPage } from "../paging";
import { usePoll } from "../poll";
import { href } from "../route";
import { Empty, Loaded, Tag } from "./bits";
import { useTraceUrl } from "./links";
import { RecordItem } from "./record";

/** The filter is in the URL, so that it can be shared, and undone with the browser's Back button. */
export function useHistory(kind: string, id: string, params: URLSearchParams, isWanted: boolean) {
  const filter: HistoryFilter = {
    field: params.get("field") ?? "",
    trace: params.get("trace") ?? "",
    until: /^\d{1,15}$/.exec(params.get("until") ?? "")?.[0] ?? "",
  };
  const filterKey = JSON.stringify(filter);
  const [paging, setPaging] = useState({ filterKey, cursors: [] as number[] });
  if (paging.filterKey !== filterKey) setPaging({ filterKey, cursors: [] });
  const cursors = paging.filterKey === filterKey ? paging.cursors : [];
  const page = usePoll(isWanted ? `${filterKey} ${cursors.join()}` : undefined, 0, () =>
    readHistory((request) => callEntity(kind, id, "$history", request), filter, cursors.at(-1)),
  );
  const [exists, setExists] = useState(false);
  useEffect(() => {
    if (page.data && (page.data.recording === "on" || page.data.records.length > 0)) setExists(true);
  }, [page.data]);
  return {
    entity: `${kind}/${id}`,
    sent: params.get("sent"),
    isWanted,
    exists,
    page,
    filter,
    cursors,
    turnTo: (to: number[]) => setPaging({ filterKey, cursors: to }),
    select: (to: Partial<HistoryFilter>) => {
      location.hash = href("entity", [kind, id], params.get("node") ?? "", { read: "1", ...to });
    },
  };
}

type Props = { history: ReturnType<typeof useHistory> };

function whyUnread({ isWanted, page: { error } }: Props["history"]): string | undefined {
  if (!isWanted) return "Read the state to see the history too.";
  if (hasStatus(error, "PERMISSION_DENIED")) return "Reading history needs the role operate.";
  return hasStatus(error, "NOT_FOUND") ? error?.message : undefined;
}

function whyEmpty({ next, recording }: HistoryPage, isFiltered: boolean): string {
  if (next) return "No match so far. Select Older to search further.";
  if (recording === "off" && !isFiltered)
    return "This kind keeps no history. Turn it on with keepHistory in TypeScript, or keep_history in Python.";
  return isFiltered ? "No record matches the filter." : "No changes have been recorded.";
}

function Filter({ history: { filter, select } }: Props) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    select({ ...filter, field: String(new FormData(event.currentTarget as HTMLFormElement).get("field")).trim() });
  };
  return (
    <form class="row" onSubmit={submit}>
      <input
        class="grow mono"
        name="field"
        aria-label="Field"
        placeholder="Select a field, or type its path"
        key={filter.field}
        defaultValue={filter.field}
        autocomplete="off"
        spellcheck={false}
      />
      <button>Filter</button>
      {filter.trace && <Tag tone="accent">trace {filter.trace.slice(0, 8)}</Tag>}
      {filter.until && <Tag tone="accent">until {moment(filter.until)}</Tag>}
      {Object.values(filter).some(Boolean) && (
        <button type="button" onClick={() => select({})}>
          Clear filter
        </button>
      )}
    </form>
  );
}

export function History({ history }: Props) {
  const { page, filter, cursors, exists, turnTo, select } = history;
  const traceUrl = useTraceUrl();
  const why = whyUnread(history);
  const next = page.data?.next;
  const hasControls = exists || Boolean(next || filter.field || filter.trace);
  return (
    <section class="card stack" id="history" aria-label="History">
      <header class="row">
        <h2>History</h2>
        {exists && page.data?.recording === "off" && <Tag tone="warn">no longer recorded</Tag>}
        {(hasControls || page.error) && (
          <div class="row end">
            <button disabled={cursors.length === 0} onClick={() => turnTo(cursors.slice(0, -1))}>
              Newer
            </button>
            <button disabled={!next} onClick={() => next && turnTo([...cursors, next])}>
              Older
            </button>
            <button onClick={page.again}>Refresh</button>
          </div>
        )}
      </header>
      {hasControls && <Filter history={history} />}
      {why ? (
        <Empty>{why}</Empty>
      ) : (
        <Loaded from={page}>
          {(data) =>
            data.records.length === 0 ? (
              <Empty>{whyEmpty(data, hasControls && Object.values(filter).some(Boolean))}</Empty>
            ) : (
              <ol class="records">
                {data.records.map((record) => (
                  <RecordItem
                    key={record.change}
                    record={record}
                    entity={history.entity}
                    sent={history.sent}
                    traceUrl={traceUrl}
                    select={select}
                  />
                ))}
              </ol>
            )
          }
        </Loaded>
      )}
    </section>
  );
}
