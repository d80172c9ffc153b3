// One record of an entity's history.
import { moment } from "../format";
import type { Change, HistoryFilter, HistoryRecord } from "../paging";
import { Tag } from "./bits";
import { Json, jsonText } from "./json";
import { EntityLink, SenderLink, TraceLink } from "./links";

const INLINE_CHARS = 80;
const INLINE_ITEMS = 6;

function Value({ value }: { value: unknown }) {
  if (value === undefined) return <i>absent</i>;
  const text = jsonText(value);
  if (text.length <= INLINE_CHARS) return <bdi>{text}</bdi>;
  return (
    <details>
      <summary>{text.slice(0, INLINE_CHARS / 2)}…</summary>
      <Json value={value} />
    </details>
  );
}

function Difference({ change: { before, after, splice } }: { change: Change }) {
  if (before === undefined && after === undefined) return <span class="soft">values not kept</span>;
  return (
    <>
      {splice && <span class="soft">items</span>}{" "}
      <del>
        <Value value={splice ? (before ?? []) : before} />
      </del>
      {" → "}
      <ins>
        <Value value={splice ? (after ?? []) : after} />
      </ins>
    </>
  );
}

function Effects({ record }: { record: HistoryRecord }) {
  const { entries = [], effects = [] } = record;
  const omitted = (record.entries_omitted ?? 0) + (record.effects_omitted ?? 0);
  const total = entries.length + effects.length + omitted;
  if (total === 0) return null;
  const items = (
    <ul class="plain soft small">
      {entries.map(({ action, collection, key }, at) => (
        <li key={`entry ${at}`}>
          {action} <code>{collection}</code> {key !== undefined && <code>{jsonText(key)}</code>}
        </li>
      ))}
      {effects.map(({ type, method, name, to }, at) => (
        <li key={at}>
          {type} <code>{method ?? name}</code>
          {to && " to "}
          {to && <EntityLink name={to} />}
        </li>
      ))}
      {omitted > 0 && <li>and {omitted} that were not kept</li>}
    </ul>
  );
  if (total <= INLINE_ITEMS) return items;
  return (
    <details>
      <summary class="soft small">{total} writes and effects</summary>
      {items}
    </details>
  );
}

interface Props {
  record: HistoryRecord;
  entity: string;
  /** The message to mark, as "method kind/id". */
  sent: string | null;
  traceUrl: string;
  select: (filter: Partial<HistoryFilter>) => void;
}

/** A record lists only its first effects, so a message like those may be among the omitted ones. */
function sentMark({ effects = [], effects_omitted: omitted }: HistoryRecord, sent: string | null): string | undefined {
  const listed = effects.find(({ method, to }) => `${method} ${to}` === sent);
  if (listed) return `sent ${listed.method}`;
  const alike = effects.find(({ method, to }) => sent?.startsWith(`${method} ${to?.split("/")[0]}/`));
  return omitted && alike ? `may have sent ${alike.method}` : undefined;
}

export function RecordItem({ record, entity, sent, traceUrl, select }: Props) {
  const { at, user, sender, trace_id: trace } = record;
  const mark = sentMark(record, sent);
  const fieldOf = ({ path, splice }: Change) => (splice ? path.slice(0, path.lastIndexOf("/")) : path);
  return (
    <li>
      <div class="row">
        <h3 class="mono">{record.method || record.via || "change"}</h3>
        {record.via && <Tag>{record.via}</Tag>}
        {mark && <Tag tone="accent">{mark}</Tag>}
        {record.deleted && <Tag tone="warn">deleted</Tag>}
        {record.gap && <Tag tone="warn">incomplete</Tag>}
        <span class="end soft">
          #{record.change} · <time title={at}>{moment(Date.parse(at))}</time>
        </span>
      </div>
      <div class="row soft small">
        {user && (
          <span>
            by <bdi class="user">{user}</bdi>
          </span>
        )}
        {sender && (
          <span>
            from{" "}
            <SenderLink
              from={sender}
              to={entity}
              method={record.method}
              via={record.via}
              atMs={Date.parse(at)}
              trace={trace}
            />
          </span>
        )}
        {trace && <TraceLink url={traceUrl} id={trace} />}
        {trace && (
          <button class="inline" onClick={() => select({ trace })}>
            only this trace
          </button>
        )}
      </div>
      {record.error && <p class="notice bad message">{record.error}</p>}
      {record.changes?.map((change) => (
        <div key={change.path} class="change mono">
          <button class="inline" onClick={() => select({ field: fieldOf(change) })}>
            {change.path || "(all fields)"}
          </button>{" "}
          <Difference change={change} />
        </div>
      ))}
      {record.request_omitted && <p class="soft small">The request was not kept.</p>}
      {record.request !== undefined && record.request !== null && (
        <div class="change soft small">
          request{" "}
          <div class="mono">
            <Value value={record.request} />
          </div>
        </div>
      )}
      <Effects record={record} />
    </li>
  );
}
