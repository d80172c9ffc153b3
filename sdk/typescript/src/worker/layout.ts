/**
 * Describes how a kind's fields and collections are stored. Nodes record that, and refuse later code that would hide the
 * data: see `layout` in docs/reference/worker-protocol.md.
 */
import { jsonSchemaOfShape, tagged } from "../shapes/jsonschema.ts";
import type { Shape } from "../shapes/shape.ts";
import { Entity } from "./entity.ts";
import type { Kind } from "./kind.ts";
import { jsonSchemaOf } from "./jsonschema.ts";

const ANY: Shape = { is: "any" };

/** Returns the `layout` of a kind in `hello`. */
export function layoutOf({ cls, fields, types }: Kind): object {
  const { renames, collections, initial } = fields;
  const properties = new Map<string, object>();
  for (const [name, value] of Object.entries(initial)) properties.set(name, schemaOf(shapeLike(value)));
  for (const [name, shape] of types?.fields ?? []) {
    const isGetter = !fields.has(name) && name in cls.prototype;
    if (!isGetter) properties.set(renames.stored.get(name) ?? name, schemaOf(shape));
  }
  for (const { name, stored, type, schema } of collections?.all ?? []) {
    const items = (schema && jsonSchemaOf(schema, "output")) ?? schemaOf(types?.entries.get(name) ?? ANY);
    properties.set(stored, tagged(`$${type}`, { type: "array", items }));
  }
  const isTyped = types !== undefined && (types.methods.size > 0 || types.fields.size > 0);
  return {
    language: isTyped ? "typescript" : "javascript",
    upgrade: cls.upgrade !== Entity.upgrade,
    upgrade_entry: cls.upgradeEntry !== undefined,
    schema: withoutChecks({ type: "object", properties: Object.fromEntries(properties) }),
    removed: [...fields.removed, ...renames.stored.keys()], // a field also reads a member with its new name
  };
}

function schemaOf(shape: Shape): object {
  return jsonSchemaOfShape(shape, "layout");
}

/** Removes the formats of strings, which are not checked when a value is loaded, and doc comments. */
function withoutChecks(schema: object): object {
  const isCheck = (key: string, value: unknown) => ["format", "description"].includes(key) && typeof value === "string";
  return JSON.parse(JSON.stringify(schema, (key, value) => (isCheck(key, value) ? undefined : value))) as object;
}

/** Returns the shape of a field without a type: that of its default, or null. */
function shapeLike(value: unknown): Shape {
  const shape = exactShapeLike(value);
  return shape === ANY ? ANY : { is: "union", options: [shape, { is: "literal", value: null }] };
}

function exactShapeLike(value: unknown): Shape {
  const type = typeof value;
  if (type === "string" || type === "number" || type === "boolean" || type === "bigint") return { is: type };
  if (typeof value !== "object" || value === null) return ANY;
  if (Array.isArray(value)) return { is: "array", item: ANY };
  if (value instanceof Date) return { is: "date" };
  if (value instanceof Uint8Array) return { is: "bytes" };
  if (value instanceof Set) return { is: "set", item: ANY };
  if (value instanceof Map) return { is: "map", key: ANY, item: ANY };
  const members = Object.entries(value).map(([name, member]) => ({ name, shape: shapeLike(member), optional: true }));
  return { is: "object", members, others: members.length === 0 ? [{ shape: ANY }] : [] };
}
