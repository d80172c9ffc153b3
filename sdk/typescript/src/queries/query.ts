/** A query in the forms that a node accepts: a call, a URL and a topic (docs/reference/wire-protocol.md#queries). */
import { BadValue } from "../badvalue.ts";
import { Refused } from "../errors.ts";
import { kindName, NAME, snake } from "../names.ts";
import { checkOptions, type OptionRules } from "../options/check.ts";
import { SELECTION } from "../options/clients.ts";
import type { KindClass } from "../types.ts";
import { isWellFormed } from "../unicode.ts";
import { write } from "../values.ts";
import { GROUP_BYTES_MAX, groupText, orderValue } from "./keys.ts";
import type { QueryOptions } from "./types.ts";

export const PAGE_ROWS = 50;
export const PAGE_ROWS_MAX = 1000;
const TOPIC_START = "$query/";

/** A query whose options have their form on the wire. */
export interface Query {
  readonly kind: string;
  readonly index: string;
  readonly eq: string | undefined;
  readonly request: Readonly<Omit<QueryOptions, "eq">>;
}

/** Checks and converts a query. Throws a TypeError for an unknown option, and `Refused` for a wrong value. */
export function queryOf(
  rules: OptionRules,
  kind: KindClass | string,
  index: string,
  options: QueryOptions<unknown>,
): Query {
  checkOptions(rules, options);
  try {
    return {
      kind: checkedName(typeof kind === "string" ? kind : kindName(kind), "kind"),
      index: checkedName(index, "index"),
      eq: groupOf(options.eq),
      request: requestOf(options),
    };
  } catch (error) {
    throw error instanceof BadValue ? new Refused(error.status, error.message) : error;
  }
}

function checkedName(name: unknown, what: string): string {
  if (typeof name === "string" && NAME.test(snake(name))) return snake(name);
  throw new BadValue(`${JSON.stringify(name)} is not a valid ${what} name`);
}

/** Returns the text of `eq`. The node refuses a query without it if the index has groups. */
function groupOf(eq: unknown): string | undefined {
  if (eq === undefined || eq === null) return undefined;
  if (typeof eq === "string" && !isWellFormed(eq)) throw new BadValue("`eq` contains an unpaired surrogate");
  const group = groupText(eq, "`eq`");
  if (group === "" || new TextEncoder().encode(group).length > GROUP_BYTES_MAX)
    throw new BadValue(`\`eq\` must have 1 to ${GROUP_BYTES_MAX} bytes`);
  return group;
}

function requestOf({ from, to, reverse, limit, after, partial }: QueryOptions<unknown>): Query["request"] {
  if (limit !== undefined && !(Number.isInteger(limit) && limit >= 1 && limit <= PAGE_ROWS_MAX))
    throw new BadValue(`\`limit\` must be an integer from 1 to ${PAGE_ROWS_MAX}`);
  if (typeof (after ?? "") !== "string" || !isWellFormed(after ?? ""))
    throw new BadValue("`after` must be the `next` of a page");
  return {
    from: boundOf(from, "`from`"),
    to: boundOf(to, "`to`"),
    reverse: reverse || undefined,
    limit,
    after: after ?? undefined,
    partial: partial || undefined,
  };
}

function boundOf(bound: unknown, name: string): unknown {
  return Array.isArray(bound)
    ? Array.from(bound, (value) => orderValue(value, name))
    : (orderValue(bound, name) ?? undefined);
}

/** Returns the options of a query that do not select rows, such as `timeout`. */
export function otherOptions(options: QueryOptions): object {
  return Object.fromEntries(Object.entries(options).filter(([name]) => !Object.hasOwn(SELECTION.known, name)));
}

/** Returns the ID for a call of `$query`. */
export function idOf({ index, eq }: Query): string {
  return eq === undefined ? index : `${index}/${eq}`;
}

/** Returns the part of a query's URL after `/v1/query/`. */
export function pathOfQuery({ kind, index, eq, request }: Query): string {
  const json = (bound: unknown) => (bound === undefined ? undefined : write(bound, "a bound"));
  const options = Object.entries({ eq, ...request, from: json(request.from), to: json(request.to) })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`)
    .join("&");
  return `${kind}/${index}${options && "?"}${options}`;
}

/** Returns the topic whose view is the query's page. */
export function topicOf(query: Query): string {
  return TOPIC_START + pathOfQuery(query);
}

/** Returns whether a topic is a live query, of which only the newest update matters. */
export function isQueryTopic(topic: string): boolean {
  return topic.startsWith(TOPIC_START) && topic.includes("/", TOPIC_START.length);
}
