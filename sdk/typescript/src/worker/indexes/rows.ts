/** Computes an entity's index rows: docs/reference/worker-protocol.md#indexes. The node makes them fit its limits. */
import { BadValue } from "../../badvalue.ts";
import { groupText, isNotANumber } from "../../queries/keys.ts";
import { toWellFormed } from "../../unicode.ts";
import { classOf, write } from "../../values.ts";
import { isEmpty } from "../checking.ts";
import type { Entity } from "../entity.ts";
import type { State } from "../fields.ts";
import type { DeclaredIndex } from "./declared.ts";
import { typedOrderValue } from "./order.ts";

const GROUP_FORMS: Readonly<Record<string, RegExp>> = { number: /^(?:0|-?[1-9]\d*)$/, boolean: /^(?:true|false)$/ };
const REPAIRED_DEPTH_MAX = 100;

/** Returns the JSON item for an index whose rows cannot be computed. */
export type OnFailure = (thrown: unknown) => string;

/** Returns the rows of all indexes, as JSON. */
export function writeRows(indexes: readonly DeclaredIndex[], entity: Entity, onFailure: OnFailure): string {
  const items = indexes.map((index) => {
    try {
      return writeItem(index, entity);
    } catch (thrown) {
      return onFailure(thrown);
    }
  });
  return `[${items.join()}]`;
}

function writeItem(index: DeclaredIndex, entity: Entity): string {
  const { title, by, where } = index;
  if (where !== undefined && isEmpty(memberOf(entity, where, title))) return "null";
  const groups = by === undefined ? [""] : groupsOf(memberOf(entity, by, title), index.groupType, `${title}: ${by}`);
  if (groups.length === 0) return "null";
  const order = index.order.map((name, i) =>
    typedOrderValue(memberOf(entity, name, title), index.orderTypes[i]!, `${title}: ${name}`),
  );
  const members: State = {};
  for (const name of index.fields) members[name] = memberOf(entity, name, title);
  return `[${JSON.stringify(groups)},${write(order, title)},${writeValue(members, title)}]`;
}

function writeValue(members: State, title: string): string {
  try {
    return write(members, title);
  } catch {
    return write(repaired(members, []), title);
  }
}

/** Repairs what getters derive from valid fields: half of a surrogate pair, NaN, an infinity or an invalid date. */
function repaired(value: unknown, around: readonly object[]): unknown {
  if (typeof value === "string") return toWellFormed(value);
  if (value === undefined || isNotANumber(value) || value === Infinity || value === -Infinity) return null;
  if (typeof value !== "object" || value === null || around.includes(value) || around.length > REPAIRED_DEPTH_MAX)
    return value;
  const inside = [...around, value];
  const repair = (item: unknown) => repaired(item, inside);
  const repairPair = ([key, item]: [unknown, unknown]) => [repair(key), repair(item)] as const;
  switch (classOf(value)) {
    case "Array":
      return Array.from(value as unknown[], repair);
    case "Set":
      return new Set(Array.from(value as Set<unknown>, repair));
    case "Map":
      return new Map(Array.from(value as Map<unknown, unknown>, repairPair));
    case "Object":
    case "":
      return Object.fromEntries(
        Object.entries(value)
          .filter(([, item]) => item !== undefined)
          .map(repairPair),
      );
    default:
      return value;
  }
}

function memberOf(entity: Entity, name: string, title: string): unknown {
  const value = (entity as unknown as State)[name];
  if (typeof (value as PromiseLike<unknown> | undefined)?.then !== "function") return value;
  Promise.resolve(value).catch(() => {}); // an unhandled rejection would end the worker
  throw new TypeError(`${title}: ${name} returns a promise, but the getters of an index must be synchronous`);
}

/** Returns the distinct groups in a value of `by`. Throws a BadValue that begins with `name`. */
export function groupsOf(value: unknown, type: string, name: string): string[] {
  const items: Iterable<unknown> = Array.isArray(value) || value instanceof Set ? value : [value];
  const groups = new Set<string>();
  for (const item of items) {
    const group = groupText(item, name);
    if (group === "") continue;
    if (GROUP_FORMS[type]?.test(group) === false)
      throw new BadValue(
        `${name} is a ${typeof item}, but the groups have the type ${type}: declare another in \`types\``,
      );
    groups.add(group);
  }
  return [...groups];
}
