/** Converts shapes to JSON Schema. Nodes take no references, so a type inside itself is left open. */
import { isNever, type Member, type ObjectShape, type Shape, type TupleShape } from "./shape.ts";

type Json = Record<string, any>;

const DEPTH_MAX = 12; // of objects and lists; a frame may have 128 levels of JSON
const PARTS_MAX = 2000;

/**
 * A `request` has the plain JSON that conform.ts converts. A `stored` value has the forms of values.ts, which only examples
 * show. A `layout` describes those forms exactly.
 */
export type Form = "request" | "stored" | "layout";

/** Returns the JSON Schema of an object whose only member is a tag, such as `$date`. */
export function tagged(tag: string, value: Json): Json {
  return { type: "object", properties: { [tag]: value } };
}

const LAYOUTS: Readonly<Record<string, Json>> = {
  date: tagged("$date", { type: "string" }),
  bytes: tagged("$uint8array", { type: "string" }),
  bigint: { anyOf: [tagged("$bigint", { type: "string" }), { type: "integer" }] },
};

const STORED: Readonly<Record<string, Json>> = {
  date: { format: "date-time", examples: [{ $date: "2030-12-24T18:00:00.000Z" }] },
  bytes: { format: "byte", examples: [{ $uint8array: "SGk=" }] },
  bigint: { examples: [{ $bigint: "1" }] },
  set: { examples: [{ $set: [] }] },
  map: { examples: [{ $map: [] }] },
};

/** Returns the JSON Schema of a shape. The deepest levels of a very large type are left open. */
export function jsonSchemaOfShape(shape: Shape, form: Form): Json {
  let schema: Json = {};
  for (let depth = 1; depth <= DEPTH_MAX; depth++) {
    const writer = new Writer(form, depth);
    const deeper = writer.write(shape, []);
    if (depth > 1 && writer.parts > PARTS_MAX) break;
    schema = deeper;
    if (!writer.isCut) break;
  }
  return schema;
}

class Writer {
  parts = 0;
  isCut = false;
  readonly #form: Form;
  readonly #depth: number;

  constructor(form: Form, depth: number) {
    this.#form = form;
    this.#depth = depth;
  }

  /** `around` are the objects and lists that contain this shape. */
  write(shape: Shape, around: readonly Shape[]): Json {
    this.parts++;
    if (this.#form === "stored" && Object.hasOwn(STORED, shape.is)) return STORED[shape.is]!;
    if (this.#form === "layout" && Object.hasOwn(LAYOUTS, shape.is)) return LAYOUTS[shape.is]!;
    switch (shape.is) {
      case "any":
      case "nonNull":
      case "unsupported":
        return {};
      case "number":
      case "boolean":
        return { type: shape.is };
      case "string":
        return { type: "string", ...(shape.pattern && { pattern: shape.pattern, examples: [shape.example] }) };
      case "bigint":
        return { type: "integer" };
      case "date":
        return { type: "string", format: "date-time" };
      case "bytes":
        return { type: "string", format: "byte", examples: ["SGk="] };
      case "literal":
        if (shape.value === null) return { type: "null" };
        if (typeof shape.value === "bigint" && this.#form === "layout") return LAYOUTS["bigint"]!;
        if (typeof shape.value === "bigint") return { type: "integer", const: Number(shape.value) };
        return { type: typeof shape.value, const: shape.value };
      case "union":
        return isNever(shape) ? { not: {} } : union(shape.options.map((option) => this.write(option, around)));
      default:
        return this.#container(shape, around);
    }
  }

  #container(shape: ObjectShape | TupleShape | Extract<Shape, { item: Shape }>, around: readonly Shape[]): Json {
    const isList = shape.is !== "object" && shape.is !== "map";
    this.isCut ||= around.length >= this.#depth;
    const isLayout = this.#form === "layout";
    if (around.includes(shape) || around.length >= this.#depth)
      return isLayout ? {} : { type: isList ? "array" : "object" };
    const write = (part: Shape) => this.write(part, [...around, shape]);
    if (isLayout && shape.is === "set") return tagged("$set", { type: "array", items: write(shape.item) });
    if (isLayout && shape.is === "map")
      return tagged("$map", {
        type: "array",
        items: { type: "array", prefixItems: [shape.key, shape.item].map(write) },
      });
    switch (shape.is) {
      case "array":
      case "set": {
        const options = shape.item.is === "union" ? shape.item.options : [shape.item];
        const isRecursive = options.some((option) => option === shape || around.includes(option));
        return { type: "array", items: write(shape.item), ...(isRecursive && { examples: [[]] }) };
      }
      case "map":
        return shape.key.is === "string" ? { type: "object", additionalProperties: write(shape.item) } : STORED["map"]!;
      case "tuple":
        return tuple(shape, write);
      case "object":
        return object(shape, write);
    }
  }
}

function union(options: Json[]): Json {
  const nulls = options.filter(({ type }) => type === "null");
  const rest = options.filter(({ type }) => type !== "null");
  const isEnum = rest.length > 1 && rest.every((option) => "const" in option && option["type"] === rest[0]!["type"]);
  const choices = [
    ...(isEnum ? [{ type: rest[0]!["type"], enum: rest.map((option) => option["const"]) }] : rest),
    ...nulls,
  ];
  return choices.length === 1 ? choices[0]! : { anyOf: choices };
}

function tuple({ items, required, rest, last }: TupleShape, write: (part: Shape) => Json): Json {
  const others = rest === undefined ? { maxItems: items.length } : { items: union([rest, ...last].map(write)) };
  return { type: "array", prefixItems: items.map(write), minItems: required + last.length, ...others };
}

function object({ members, others }: ObjectShape, write: (part: Shape) => Json): Json {
  const schema: Json = { type: "object" };
  const member = ({ shape, default: initial, text }: Member): Json => ({
    ...write(shape),
    ...(initial !== undefined && { default: initial }),
    ...(text !== undefined && { description: text }),
  });
  const possible = members.filter(({ shape }) => !isNever(shape));
  const required = members.filter(({ optional }) => !optional).map(({ name }) => name);
  // A node compares `properties` with those of other code, so an open object has none.
  if (possible.length > 0 || others.length === 0)
    schema["properties"] = Object.fromEntries(possible.map((each) => [each.name, member(each)]));
  if (required.length > 0) schema["required"] = required;
  for (const { keys, shape } of others) {
    if (keys === undefined) schema["additionalProperties"] = write(shape);
    else (schema["patternProperties"] ??= {})[keys] = write(shape);
  }
  return schema;
}
