/** JSON Schemas of validators, so that HTTP, the command and `/v1/openapi.json` know requests. */
import type { StandardSchema } from "../schemas.ts";

type Json = Record<string, any>;
type Converter = (options: object) => Json;

/** Returns the JSON Schema of a validator, with an example; `undefined` if its library gives none. */
export function jsonSchemaOf(schema: StandardSchema, side: "input" | "output"): Json | undefined {
  const made = convert(schema, side);
  if (made === undefined) return undefined;
  const { $schema: _, $defs: defs = {}, ...rest } = made;
  const whole = inline(rest, defs, []);
  return side === "input" ? withExample(whole) : whole;
}

/** Returns the JSON Schema of a request with an example for people to copy, if it has none. */
export function withExample(schema: Json): Json {
  return { ...schema, examples: schema["examples"] ?? [exampleOf(schema, "")] };
}

/** Returns the JSON Schema that a field's first value suggests. */
export function jsonSchemaLike(value: unknown, isState = false): Json {
  if (["string", "number", "boolean"].includes(typeof value)) return { type: typeof value };
  if (Array.isArray(value)) return { type: "array" };
  if (value instanceof Date) return { format: "date-time" }; // no type: given as a text, saved as {"$date": …}
  if (value instanceof Uint8Array) return { format: "byte" }; // given in base64, saved as {"$uint8array": …}
  if (typeof value !== "object" || value === null) return {};
  if (!isState && Object.getPrototypeOf(value) !== Object.prototype) return {};
  const members = Object.entries(value).map(([name, member]) => [name, jsonSchemaLike(member)] as const);
  return members.length === 0 ? { type: "object" } : { type: "object", properties: Object.fromEntries(members) };
}

// JSON Schema has no dates, maps, sets and large numbers. zod leaves them open then, so an example has to tell.
const FORMS: Readonly<Json> = {
  date: { $date: "2030-12-24T18:00:00.000Z" },
  map: { $map: [] },
  set: { $set: [] },
  bigint: { $bigint: "1" },
};
const ZOD = {
  unrepresentable: "any",
  override({ zodSchema, jsonSchema }: { zodSchema: any; jsonSchema: Json }): void {
    const { type, coerce } = zodSchema._zod.def;
    if (type === "date" && coerce) jsonSchema["format"] ??= "date-time";
    if (Object.hasOwn(FORMS, type)) jsonSchema["examples"] ??= [coerce ? Object.values(FORMS[type])[0] : FORMS[type]];
  },
};

/** Asks the schema itself: by the interface of https://standardschema.dev/json-schema, or as zod 4 and ArkType answer. */
function convert(schema: StandardSchema, side: "input" | "output"): Json | undefined {
  const standard = (schema["~standard"] as Json)["jsonSchema"]?.[side] as Converter | undefined;
  const own = ((schema as Json)["toJSONSchema"] ?? (schema as Json)["toJsonSchema"]) as Converter | undefined;
  const options = {
    target: "draft-2020-12",
    io: side,
    ...ZOD,
    libraryOptions: ZOD,
  };
  for (const converter of [standard, own]) {
    try {
      const made = converter?.call(schema, options);
      if (made !== undefined) return made;
    } catch {
      // A schema with a part that JSON Schema cannot say: the other way may leave that part open.
    }
  }
  return undefined;
}

/** Puts definitions in the place of references to them, as nodes take none. What contains itself can be anything there. */
function inline(value: any, defs: Json, inside: string[]): any {
  if (Array.isArray(value)) return value.map((item) => inline(item, defs, inside));
  if (typeof value !== "object" || value === null) return value;
  const { $ref: ref, ...rest } = value as Json;
  const name = typeof ref === "string" ? ref.replace("#/$defs/", "") : "";
  const target = inside.includes(name) ? undefined : defs[name];
  const found = target === undefined ? {} : inline(target, defs, [...inside, name]);
  return { ...found, ...Object.fromEntries(Object.entries(rest).map(([key, of]) => [key, inline(of, defs, inside)])) };
}

const PLAIN: Readonly<Json> = { integer: 1, number: 0.5, boolean: true, null: null };
const TEXTS: Readonly<Json> = {
  date: "2030-12-24",
  "date-time": "2030-12-24T18:00:00Z",
  email: "ann@example.org",
  uri: "https://example.org",
  uuid: "7f3b2f6e-58a1-4c1e-9f0a-0d6b1f1f2c11",
};

/** Returns whether a schema stands for an object type inside itself, of which no example is known. */
function isLeftOpen(schema: Json): boolean {
  return schema["type"] === "object" && Object.keys(schema).length === 1;
}

/** Returns a value of a JSON Schema. A text in it is the name of its place. */
function exampleOf(schema: Json, name: string): unknown {
  if ("default" in schema) return schema["default"];
  if (Array.isArray(schema["examples"])) return schema["examples"][0];
  if ("const" in schema) return schema["const"];
  if ("enum" in schema) return schema["enum"][0];
  const choice = schema["anyOf"] ?? schema["oneOf"];
  if (Array.isArray(choice)) return exampleOf(choice.find((each) => !isLeftOpen(each)) ?? choice[0], name);
  switch (schema["type"]) {
    case "string":
      return TEXTS[schema["format"]] ?? name;
    case "array":
      return (schema["prefixItems"] ?? [schema["items"]].filter(Boolean)).map((item: Json) => exampleOf(item, name));
    case "object": {
      const members = Object.entries<Json>(schema["properties"] ?? {});
      const shown = members.filter(([key, of]) => !isLeftOpen(of) || schema["required"]?.includes(key));
      return Object.fromEntries(shown.map(([key, of]) => [key, exampleOf(of, key)]));
    }
    case "integer":
    case "number":
      return schema["minimum"] ?? PLAIN[schema["type"]];
    default:
      return PLAIN[schema["type"]] ?? name;
  }
}
