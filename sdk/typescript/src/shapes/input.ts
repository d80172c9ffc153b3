/** The check of a method's request or a task's input, from the type of its parameter. */
import { issuesText } from "../schemas.ts";
import { conform, Mismatch } from "./conform.ts";
import { jsonSchemaOfShape } from "./jsonschema.ts";
import { type Predicate, predicateOf } from "./predicate.ts";
import { isNever, type Shape } from "./shape.ts";

type Json = Record<string, any>;

/** The type of a parameter. A function without one has an optional `never`. */
export interface Parameter {
  shape: Shape;
  optional: boolean;
}

export class Input {
  /** Whether the function has no parameter, and so ignores what it gets. */
  readonly isIgnored: boolean;
  readonly shape: Shape;
  readonly #isOptional: boolean;
  #fits: Predicate | undefined; // compiled on first use

  constructor({ shape, optional }: Parameter) {
    this.shape = shape;
    this.#isOptional = optional;
    this.isIgnored = optional && isNever(shape);
  }

  /** Returns the argument for a request. If there is none, throws what `refuse` makes of the reason. */
  accept(request: unknown, refuse: (why: string) => Error): unknown {
    if (this.isIgnored) return request;
    if (request !== undefined && (this.#fits ??= predicateOf(this.shape))(request)) return request;
    const argument = request === undefined ? this.#missing() : conform(this.shape, request);
    if (argument instanceof Mismatch) throw refuse(issuesText(argument.issues));
    return argument;
  }

  /** A missing request, such as that of a GET without parameters, may stand for `null` or `{}`. */
  #missing(): unknown {
    if (this.#isOptional) return undefined;
    if (conform(this.shape, null) === null) return null;
    const options = this.shape.is === "union" ? this.shape.options : [this.shape];
    return conform(this.shape, options.some(({ is }) => is === "object" || is === "nonNull") ? {} : undefined);
  }

  /** Returns the JSON Schema of the request, or `undefined` if it can be anything. */
  jsonSchema(): Json | undefined {
    const schema = this.isIgnored ? {} : jsonSchemaOfShape(this.shape, "request");
    if (Object.keys(schema).length === 0) return undefined;
    const properties = membersOfOptions(schema["anyOf"] ?? []);
    return properties.size === 0 ? schema : { ...schema, properties: Object.fromEntries(properties) };
  }
}

/** Lists the members of a union's objects. Nodes need them to read a query, and to delay a call for newer code. */
function membersOfOptions(options: readonly Json[]): Map<string, Json> {
  const members = new Map<string, Json>();
  for (const [name, { type }] of options.flatMap(({ properties = {} }) => Object.entries<Json>(properties))) {
    const hasOneType = type !== undefined && (!members.has(name) || members.get(name)!["type"] === type);
    members.set(name, hasOneType ? { type } : {});
  }
  return members;
}
