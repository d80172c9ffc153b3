/**
 * Shapes describe TypeScript types at run time. `derive/` builds them with the compiler. This folder checks values against
 * them, and converts them to JSON Schema.
 *
 * Shapes are plain data. Those of a recursive type refer to each other in a cycle.
 */

export type Literal = string | number | boolean | bigint | null;

export interface Member {
  name: string;
  shape: Shape;
  optional: boolean;
  /** The default in the method's parameter list, if that is a literal. */
  default?: Literal;
  /** The doc comment. */
  text?: string;
}

export interface ObjectShape {
  is: "object";
  members: Member[];
  /** The index signatures. `keys` is a regular expression; without it, a signature applies to all other members. */
  others: { keys?: string; shape: Shape }[];
}

/** `items`, of which the first `required` must be present, then any number of `rest`, then `last`. */
export interface TupleShape {
  is: "tuple";
  items: Shape[];
  required: number;
  rest?: Shape;
  last: Shape[];
}

/** A type that no serialized value can have. `isUnresolved` means that the compiler could not find the type. */
export interface UnsupportedShape {
  is: "unsupported";
  type: string;
  isUnresolved: boolean;
}

/** `nonNull` is the type `{}`. A union without options is `never`. */
export type Shape =
  | { is: "any" | "nonNull" | "number" | "boolean" | "bigint" | "date" | "bytes" }
  | { is: "string"; pattern?: string; type?: string; example?: string }
  | { is: "literal"; value: Literal }
  | { is: "array" | "set"; item: Shape }
  | { is: "map"; key: Shape; item: Shape }
  | { is: "union"; options: Shape[] }
  | TupleShape
  | ObjectShape
  | UnsupportedShape;

/** Returns whether no value has a shape. */
export function isNever(shape: Shape): boolean {
  return shape.is === "union" && shape.options.length === 0;
}

/** Returns the shapes directly inside a shape, each with its step in a path. */
function partsOf(shape: Shape): [step: string, part: Shape][] {
  const items = (...all: (Shape | undefined)[]) =>
    all.flatMap((part) => (part ? [["[]", part] as [string, Shape]] : []));
  switch (shape.is) {
    case "array":
    case "set":
      return items(shape.item);
    case "map":
      return items(shape.key, shape.item);
    case "tuple":
      return items(...shape.items, shape.rest, ...shape.last);
    case "union":
      return shape.options.map((option) => ["", option]);
    case "object":
      return [
        ...shape.members.map(({ name, shape }): [string, Shape] => [`.${name}`, shape]),
        ...items(...shape.others.map(({ shape }) => shape)),
      ];
    default:
      return [];
  }
}

/** Returns the unsupported parts of a shape with their paths, nearest first. */
export function* unsupportedParts(shape: Shape): Generator<[path: string, part: UnsupportedShape]> {
  const paths = new Map([[shape, ""]]);
  for (const [next, path] of paths) {
    if (next.is === "unsupported") yield [path.replace(/^\./, ""), next];
    for (const [step, part] of partsOf(next)) if (!paths.has(part)) paths.set(part, path + step);
  }
}

/** Returns the shape of the item at `index` in a tuple of `length` items. */
export function itemOf({ items, rest, last }: TupleShape, index: number, length: number): Shape {
  return last[index - (length - last.length)] ?? items[index] ?? rest!;
}

const expressions = new Map<string, RegExp>();

/** Returns the regular expression of a shape's pattern. */
export function expressionOf(pattern: string): RegExp {
  let expression = expressions.get(pattern);
  if (expression === undefined) expressions.set(pattern, (expression = new RegExp(pattern, "u")));
  return expression;
}
