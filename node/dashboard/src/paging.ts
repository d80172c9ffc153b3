// Reads pages of entities and of history. A node may return few rows although there are more, so a page can take
// several requests.
import type { SavedEntities, SavedEntity } from "./types";

export const PAGE_ROWS = 20;
const REQUESTS_MAX = 20;

export interface Change {
  path: string;
  before?: unknown;
  after?: unknown;
  splice?: boolean;
}

export interface HistoryRecord {
  change: number;
  at: string;
  method?: string;
  via?: string;
  request?: unknown;
  user?: string;
  sender?: string;
  trace_id?: string;
  changes?: Change[];
  entries?: { collection: string; action: string; key?: unknown }[];
  effects?: { type: string; to?: string; method?: string; name?: string }[];
  error?: string;
  entries_omitted?: number;
  effects_omitted?: number;
  gap?: boolean;
  request_omitted?: boolean;
  deleted?: boolean;
}

export interface HistoryPage {
  records: HistoryRecord[];
  next?: number | null | undefined;
  recording?: string;
}

/** An empty member selects all records. `until` is a time in ms since 1970. */
export type HistoryFilter = { field: string; trace: string; until: string };

export async function readHistory(
  ask: (request: object) => Promise<HistoryPage>,
  { field, trace, until }: HistoryFilter,
  before: number | undefined,
): Promise<HistoryPage> {
  const request = { limit: until ? 100 : PAGE_ROWS, ...(field && { field }), ...(trace && { trace }) };
  const records: HistoryRecord[] = [];
  for (let requests = 1; ; requests++) {
    const page = await ask({ ...request, ...(before !== undefined && { before }) });
    records.push(...page.records.filter(({ at }) => !until || Date.parse(at) <= Number(until)));
    if (records.length > PAGE_ROWS)
      return { ...page, records: records.slice(0, PAGE_ROWS), next: records[PAGE_ROWS - 1]!.change };
    if (!page.next || records.length === PAGE_ROWS || requests === REQUESTS_MAX) return { ...page, records };
    before = page.next;
  }
}

export async function readEntities(ask: (request: object) => Promise<SavedEntities>, from: object = {}) {
  const rows: SavedEntity[] = [];
  let next: object | undefined = from;
  for (let requests = 0; next && rows.length <= PAGE_ROWS && requests < REQUESTS_MAX; requests++) {
    const page: SavedEntities = await ask({ ...next, rows: requests === 0 ? 100 : 1000 });
    rows.push(...(page.entities ?? []));
    next = page.more ? { after: page.next_after ?? "", partition: page.next_partition ?? 0 } : undefined;
  }
  return { rows: rows.slice(0, PAGE_ROWS), next: rows.length > PAGE_ROWS ? { after: rows[PAGE_ROWS - 1]!.id } : next };
}
