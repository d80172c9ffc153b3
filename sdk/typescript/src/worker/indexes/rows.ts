/**
 * Computes an entity's index rows: docs/reference/worker-protocol.md#indexes.
 *
 * Sizes are counted as the node encodes keys (common/base/index_key.h), so the node never refuses these rows.
 */
import { BadValue } from "../../badvalue.ts";
import { GROUP_BYTES_MAX, groupText } from "../../queries/keys.ts";
import { write } from "../../values.ts";
import { isEmpty } from "../checking.ts";
import type { Entity } from "../entity.ts";
import type { State } from "../fields.ts";
import type { DeclaredIndex } from "./declared.ts";
import { typedOrderValue } from "./order.ts";

const KEY_BYTES_MAX = 512;
const VALUE_BYTES_MAX = 4 << 10;
const ROWS_MAX = 128;
const ROWS_BYTES_MAX = 16 << 10;

/** Returns the JSON item for an index whose rows cannot be computed, or throws. */
export type OnFailure = (thrown: unknown) => string;

/** The size of the rows in the indexes so far. */
interface Total {
  rows: number;
  bytes: number;
}

/** Returns the rows of all indexes, as JSON. */
export function writeRows(indexes: readonly DeclaredIndex[], entity: Entity, onFailure: OnFailure): string {
  const total = { rows: 0, bytes: 0 };
  const items = indexes.map((index) => {
    try {
      return writeItem(index, entity, total);
    } catch (thrown) {
      return onFailure(thrown);
    }
  });
  return `[${items.join()}]`;
}

function writeItem(index: DeclaredIndex, entity: Entity, total: Total): string {
  const { title, by, where } = index;
  if (where !== undefined && isEmpty(memberOf(entity, where, title))) return "null";
  const groups = by === undefined ? [""] : groupsOf(memberOf(entity, by, title), `${title}: ${by}`);
  if (groups.length === 0) return "null";
  const order = index.order.map((name, i) =>
    typedOrderValue(memberOf(entity, name, title), index.orderTypes[i]!, `${title}: ${name}`),
  );
  const members: State = {};
  for (const name of index.fields) members[name] = memberOf(entity, name, title);
  const value = write(members, title);
  count(title, groups, order, value, total);
  return `[${JSON.stringify(groups)},${JSON.stringify(order)},${value}]`;
}

function memberOf(entity: Entity, name: string, title: string): unknown {
  const value = (entity as unknown as State)[name];
  if (typeof (value as PromiseLike<unknown> | undefined)?.then !== "function") return value;
  Promise.resolve(value).catch(() => {}); // an unhandled rejection would end the worker
  throw new TypeError(`${title}: ${name} returns a promise, but the getters of an index must be synchronous`);
}

/** Returns the distinct groups in a value of `by`. Throws a BadValue that begins with `name`. */
export function groupsOf(value: unknown, name: string): string[] {
  if (!Array.isArray(value) && !(value instanceof Set)) {
    const group = groupText(value, name);
    return group === "" ? [] : [group];
  }
  const groups = new Set(Array.from(value, (item) => groupText(item, name)));
  groups.delete("");
  return [...groups];
}

/** Adds an index's rows to the total. Throws if they exceed a limit. */
function count(title: string, groups: string[], order: unknown[], value: string, total: Total): void {
  const limited = (amount: number, limit: number, what: string): number => {
    if (amount <= limit) return amount;
    throw new BadValue(`${title}: ${amount} ${what}; the limit is ${limit}`, "RESOURCE_EXHAUSTED");
  };
  const rows = limited(total.rows + groups.length, ROWS_MAX, "rows in the entity's indexes");
  let bytes = limited(Buffer.byteLength(value), VALUE_BYTES_MAX, "bytes in a row's `fields`");
  let orderBytes = order.length;
  for (const item of order) orderBytes += typeof item === "string" ? textBytes(item) : typeof item === "number" ? 8 : 0;
  for (const group of groups) {
    limited(Buffer.byteLength(group), GROUP_BYTES_MAX, "bytes in a group");
    bytes += limited(textBytes(group) + orderBytes, KEY_BYTES_MAX, "bytes in a row's group and order");
  }
  total.bytes = limited(total.bytes + bytes, ROWS_BYTES_MAX, "bytes in the entity's indexes");
  total.rows = rows;
}

/** Returns the size of a text in a key, where zeros are escaped and two bytes end it. */
function textBytes(text: string): number {
  return Buffer.byteLength(text) + (text.includes("\0") ? text.split("\0").length - 1 : 0) + 2;
}
