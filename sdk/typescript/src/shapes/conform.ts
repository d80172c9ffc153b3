/**
 * Makes a value conform to a shape, or explains why it does not.
 *
 * Unknown members are removed, and plain JSON is converted to the types that JSON lacks, such as `Date`. The given value is
 * never changed: the parts that differ are copied.
 */
import { fromBase64 } from "../base64.ts";
import { issuesText } from "../schemas.ts";
import { baseOf } from "../subclasses.ts";
import { classOf, put } from "../values.ts";
import { parseDate } from "./dates.ts";
import { expressionOf, isNever, itemOf, type Literal, type ObjectShape, type Shape } from "./shape.ts";

type Members = Record<string, unknown>;

const ISSUES_MAX = 5;
const OPTIONS_SHOWN_MAX = 12;

/** The reasons why a value does not have a shape. */
export class Mismatch {
  readonly issues: readonly { path: readonly (string | number)[]; message: string }[];

  constructor(issues: Mismatch["issues"]) {
    this.issues = issues;
  }
}

/** Options of {@link conform}. */
export interface Rules {
  /** Whether to refuse a value that needs a conversion. */
  exact?: boolean;
  /** The treatment of members that the shape does not declare. Default: `"remove"`. */
  unknown?: "remove" | "keep" | "refuse";
}

const DEFAULT_RULES: Rules = {};

/** Returns a value with the shape, or a {@link Mismatch}. */
export function conform(shape: Shape, value: unknown, rules = DEFAULT_RULES): unknown {
  return new Conformer(rules).conform(shape, value);
}

/** Returns why a stored value does not have a shape, if so. Such a value is loaded as it is, so nothing can be converted. */
export function storedIssues(shape: Shape, value: unknown, unknown: "keep" | "refuse" = "keep"): string | undefined {
  const result = conform(shape, value, { exact: true, unknown });
  return result instanceof Mismatch ? issuesText(result.issues) : undefined;
}

class Conformer {
  readonly #rules: Rules;
  /** The results of unions, which would otherwise take exponential time for some recursive types. */
  #results: Map<Shape, Map<unknown, unknown>> | undefined;

  constructor(rules: Rules) {
    this.#rules = rules;
  }

  conform(shape: Shape, given: unknown): unknown {
    if (shape.is === "union") return this.#union(shape, given);
    const value = this.#rules.exact || hasType(shape, given) ? given : convert(shape, given);
    if (!hasType(shape, value)) return expected(shape, given, HINTS[shape.is]?.[this.#rules.exact ? 1 : 0]);
    switch (shape.is) {
      case "array":
        return this.#items(value as unknown[], () => shape.item);
      case "tuple":
        return this.#items(value as unknown[], (i) => itemOf(shape, i, (value as unknown[]).length));
      case "set":
        return this.#collection(value as Set<unknown>, shape.item, (items) => new Set(items));
      case "map": {
        const pair: Shape = { is: "tuple", items: [shape.key, shape.item], required: 2, last: [] };
        return this.#collection(value as Map<unknown, unknown>, pair, (pairs) => new Map(pairs));
      }
      case "object":
        return this.#object(shape, value as Members);
      default:
        return value;
    }
  }

  #items(items: unknown[], shapeAt: (index: number) => Shape): unknown[] | Mismatch {
    let result = items;
    for (const [i, item] of items.entries()) {
      const made = this.conform(shapeAt(i), item);
      if (made instanceof Mismatch) return new Mismatch(below(i, made));
      if (made === item) continue;
      if (result === items) result = [...items];
      result[i] = made;
    }
    return result;
  }

  #collection(value: Iterable<unknown>, item: Shape, make: (items: any[]) => unknown): unknown {
    const items = [...value];
    const made = this.#items(items, () => item);
    if (made instanceof Mismatch) return made;
    return made === items ? value : make(made);
  }

  #object(shape: ObjectShape, value: Members): unknown {
    const issues: Mismatch["issues"][number][] = [];
    const result: Members = Object.getPrototypeOf(value) === null ? Object.create(null) : {};
    let isSame = true;
    for (const name of Object.keys(value)) {
      const given = value[name];
      if (given === undefined) continue;
      const made = this.#member(shapeOfMember(shape, name), given);
      if (made instanceof Mismatch) issues.push(...below(name, made));
      else if (made !== undefined && name === "__proto__") put(result, name, made);
      else if (made !== undefined) result[name] = made;
      isSame &&= made === given;
      if (issues.length >= ISSUES_MAX) break;
    }
    for (const member of shape.members) {
      if (!member.optional && memberOf(value, member.name) === undefined)
        issues.push({ path: [member.name], message: `missing; expected ${describe(member.shape)}` });
    }
    if (issues.length > 0) return new Mismatch(issues.slice(0, ISSUES_MAX));
    return isSame ? value : result;
  }

  /** Returns `undefined` for a member that is to be removed. */
  #member(shape: Shape | undefined, value: unknown): unknown {
    if (shape !== undefined) return this.conform(shape, value);
    if (this.#rules.unknown === "refuse") return new Mismatch([{ path: [], message: "unknown member" }]);
    return this.#rules.unknown === "keep" ? value : undefined;
  }

  #union(shape: Shape & { is: "union" }, value: unknown): unknown {
    if (typeof value !== "object") return this.#choose(shape, value);
    let results = (this.#results ??= new Map<Shape, Map<unknown, unknown>>()).get(shape);
    if (results === undefined) this.#results.set(shape, (results = new Map()));
    if (!results.has(value)) results.set(value, this.#choose(shape, value));
    return results.get(value);
  }

  /** Prefers an option that the value has as it is, so that a text stays a text in `Date | string`. */
  #choose(shape: Shape & { is: "union" }, value: unknown): unknown {
    const direct = shape.options.filter((option) => hasType(option, value));
    const objects = direct.filter((option) => option.is === "object");
    const likely = objects.length > 1 ? likelyOptions(objects, value as Members) : objects;
    if (likely instanceof Mismatch) return likely;
    const candidates = [...likely, ...direct.filter((option) => option.is !== "object")];
    const converted = this.#rules.exact
      ? []
      : shape.options.filter((option) => !direct.includes(option) && hasType(option, convert(option, value)));
    const isTagged = isPlainObject(value) && Object.hasOwn(value, "$date");
    const options = isTagged ? [...converted, ...candidates] : [...candidates, ...converted];
    const results = options.map((option) => this.conform(option, value));
    if (results.length === 0) return expected(shape, value);
    if (!isTagged && results.includes(value)) return value;
    return results.find((result) => !(result instanceof Mismatch)) ?? results[0];
  }
}

/**
 * Returns the object types that a value may be meant as: those whose tags match, and that declare most of its members.
 * Trying the others would hide a member of a wrong type by removing it.
 */
function likelyOptions(options: ObjectShape[], value: Members): ObjectShape[] | Mismatch {
  const wrongTag = (option: ObjectShape) =>
    option.members.find(({ name, shape, optional }) => {
      const given = memberOf(value, name);
      return given === undefined ? !optional && shape.is === "literal" : literalsOf(shape)?.includes(given) === false;
    });
  const tagged = options.filter((option) => wrongTag(option) === undefined);
  if (tagged.length === 0) {
    const tags = options.map((option) => wrongTag(option)!);
    const { name } = tags[0]!;
    const all: Shape = { is: "union", options: tags.filter((tag) => tag.name === name).map(({ shape }) => shape) };
    return new Mismatch(below(name, expected(all, memberOf(value, name))));
  }
  const complete = tagged.filter(({ members }) =>
    members.every(({ name, optional }) => optional || memberOf(value, name) !== undefined),
  );
  const candidates = complete.length > 0 ? complete : tagged;
  const names = Object.keys(value);
  const counts = candidates.map((option) => names.filter((name) => shapeOfMember(option, name) !== undefined).length);
  const most = Math.max(...counts);
  return candidates.filter((_, i) => counts[i] === most);
}

/** Returns all values of a shape that consists of literals. */
function literalsOf(shape: Shape): unknown[] | undefined {
  const options = shape.is === "union" ? shape.options : [shape];
  return options.every((option) => option.is === "literal") && !options.some(({ value }) => typeof value === "bigint")
    ? options.map(({ value }) => value)
    : undefined;
}

function shapeOfMember({ members, others }: ObjectShape, name: string): Shape | undefined {
  for (const member of members) if (member.name === name) return member.shape;
  for (const { keys, shape } of others) if (keys === undefined || expressionOf(keys).test(name)) return shape;
  return undefined;
}

function memberOf(value: Members, name: string): unknown {
  return Object.hasOwn(value, name) ? value[name] : undefined;
}

function classNameOf(value: unknown): string | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  if (Array.isArray(value)) return "Array";
  return value.constructor === Object ? "Object" : (classOf(value) ?? baseOf(value));
}

function isPlainObject(value: unknown): value is Members {
  const name = classNameOf(value);
  return name === "Object" || name === "";
}

const CLASSES = { array: "Array", set: "Set", map: "Map", date: "Date", bytes: "Uint8Array" } as const;

/** Returns whether a value has a shape, without looking at its items or members. */
function hasType(shape: Shape, value: unknown): boolean {
  switch (shape.is) {
    case "any":
    case "unsupported":
      return value !== undefined;
    case "nonNull":
      return value !== undefined && value !== null;
    case "number":
      return typeof value === "number";
    case "boolean":
      return typeof value === "boolean";
    case "bigint":
      return typeof value === "bigint";
    case "string":
      return typeof value === "string" && (shape.pattern === undefined || expressionOf(shape.pattern).test(value));
    case "literal":
      return value === shape.value;
    case "object":
      return isPlainObject(value);
    case "union":
      return shape.options.some((option) => hasType(option, value));
    case "tuple": {
      const { required, items, rest, last } = shape;
      const most = rest === undefined ? items.length : Infinity;
      return Array.isArray(value) && value.length >= required + last.length && value.length <= most;
    }
    default:
      return classNameOf(value) === CLASSES[shape.is];
  }
}

/** Returns the value that plain JSON stands for in a type that JSON lacks, or `undefined`. */
function convert(shape: Shape, value: unknown): unknown {
  switch (shape.is === "literal" && typeof shape.value === "bigint" ? "bigint" : shape.is) {
    case "date": {
      const text = isPlainObject(value) ? value["$date"] : value;
      return typeof text === "string" ? parseDate(text) : undefined;
    }
    case "bigint":
      return typeof value === "number" && /^-?\d+$/.test(String(value)) ? BigInt(String(value)) : undefined;
    case "bytes":
      return fromBase64(value);
    case "set":
      return Array.isArray(value) ? new Set(value) : undefined;
    case "map":
      return isPlainObject(value) ? new Map(Object.entries(value)) : undefined;
    default:
      return undefined;
  }
}

// ---- messages ----

const NAMES = {
  any: "any value",
  unsupported: "any value",
  nonNull: "a value other than null",
  number: "a number",
  boolean: "a boolean",
  bigint: "an integer",
  date: "a Date",
  bytes: "a Uint8Array",
  array: "an array",
  set: "a Set",
  map: "a Map",
  object: "an object",
} as const;

/** How to write the types that JSON lacks: in a request, and in a stored value. */
const HINTS: Partial<Record<Shape["is"], readonly [string, string]>> = {
  date: [" as RFC 3339 text, such as 2030-12-24T18:00:00Z", ' such as {"$date": "2030-12-24T18:00:00.000Z"}'],
  bytes: [" as base64", ' such as {"$uint8array": "SGk="}'],
  set: [" as an array", ' such as {"$set": [1]}'],
  map: [" as an object", ' such as {"$map": [["a", 1]]}'],
  bigint: ["", ' such as {"$bigint": "1"}'],
};

function describe(shape: Shape): string {
  switch (shape.is) {
    case "string":
      return shape.type === undefined ? "a string" : `a string of the type ${shape.type}`;
    case "literal":
      return show(shape.value);
    case "tuple": {
      const least = shape.required + shape.last.length;
      const range = shape.rest ? `at least ${least}` : `${least} to ${shape.items.length}`;
      return `an array of length ${shape.rest === undefined && least === shape.items.length ? least : range}`;
    }
    case "union": {
      if (isNever(shape)) return "no value";
      const all = [...new Set(shape.options.map(describe))];
      return all.slice(0, OPTIONS_SHOWN_MAX).join(" or ") + (all.length > OPTIONS_SHOWN_MAX ? " or …" : "");
    }
    default:
      return NAMES[shape.is];
  }
}

function show(value: Literal): string {
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}

/** Names the type of a value, and not the value, which may be a secret. */
function typeName(value: unknown): string {
  if (value === undefined) return "nothing";
  if (value === null) return "null";
  if (Array.isArray(value)) return `an array of length ${value.length}`;
  if (typeof value === "bigint") return "a bigint";
  return typeof value !== "object"
    ? `a ${typeof value}`
    : isPlainObject(value)
      ? "an object"
      : `a ${classNameOf(value)}`;
}

function expected(shape: Shape, value: unknown, hint = ""): Mismatch {
  const isSimilar = literalsOf(shape)?.some((literal) => literal !== null && typeof literal === typeof value);
  const got = isSimilar ? `another ${typeof value}` : typeName(value);
  return new Mismatch([{ path: [], message: `expected ${describe(shape)}${hint}, got ${got}` }]);
}

function below(step: string | number, { issues }: Mismatch): Mismatch["issues"] {
  return issues.map(({ path, message }) => ({ path: [step, ...path], message }));
}
