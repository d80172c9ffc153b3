/** Converts the compiler's types to shapes. */
import { isClassDeclaration, isInterfaceDeclaration, SyntaxKind } from "typescript/ast";
import {
  type Checker,
  ElementFlags,
  type IndexInfo,
  type Symbol as TypeSymbol,
  SymbolFlags,
  type TemplateLiteralType,
  type TupleTypeReference,
  type Type,
  TypeFlags,
  type TypeReference,
} from "typescript/sync";
import type { Parameter } from "../shapes/input.ts";
import { isNever, type Member, type ObjectShape, type Shape, type TupleShape } from "../shapes/shape.ts";

// A generic type can expand without end, as `Nested<T> = { inner?: Nested<T[]> }` does.
const DEPTH_MAX = 200;
const TYPES_MAX = 10_000;

const STANDARD = /\/lib\.[\w.]+\.d\.ts$/;
const ANY: Shape = { is: "any" };
const NO_VALUE = TypeFlags.Undefined | TypeFlags.Void;
const NUMBER = String.raw`[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?`;
const CASES: Readonly<Record<string, string>> = {
  Uppercase: String.raw`^\P{Ll}*$`,
  Lowercase: String.raw`^\P{Lu}*$`,
  Capitalize: String.raw`^(?!\p{Ll})`,
  Uncapitalize: String.raw`^(?!\p{Lu})`,
};
/** The usual names of a member that exists only to brand a type. */
const BRAND = /^_*(?:brand|flavou?r|opaque)_*$|^__(?:type|tag|kind)_*$/i;

export class Converter {
  /** How often the compiler could not find a type. */
  unresolved = 0;
  readonly #checker: Checker;
  readonly #shapes = new Map<number, Shape>();
  #depth = 0;
  #limit = 0;

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  /** Returns the shape of a type's values other than `undefined`, and whether it has that value. */
  parameterOf(type: Type): Parameter {
    return { shape: this.shapeOf(type), optional: this.#hasUndefined(type) };
  }

  /** Returns the shape of a type's values other than `undefined`, which JSON expresses by leaving a member out. */
  shapeOf(type: Type): Shape {
    if (type.isErrorType()) {
      this.unresolved++;
      return { is: "unsupported", type: this.#checker.typeToString(type), isUnresolved: true };
    }
    const known = this.#shapes.get(type.id);
    if (known !== undefined) return known;
    if (this.#depth === 0) this.#limit = this.#shapes.size + TYPES_MAX;
    if (this.#depth > DEPTH_MAX || this.#shapes.size > this.#limit)
      return { is: "unsupported", type: "a type that is too large or never ends", isUnresolved: false };
    this.#depth++;
    const shape = this.#convert(type);
    this.#depth--;
    this.#shapes.set(type.id, shape);
    return shape;
  }

  #hasUndefined(type: Type): boolean {
    if (type.flags & TypeFlags.Instantiable) {
      const constraint = this.#constraintOf(type);
      return constraint === undefined || (constraint.id !== type.id && this.#hasUndefined(constraint));
    }
    const options = type.isUnionType() ? type.getTypes() : [type];
    return options.some(({ flags }) => flags & (NO_VALUE | TypeFlags.AnyOrUnknown));
  }

  #constraintOf(type: Type): Type | undefined {
    return this.#checker.getBaseConstraintOfType(type);
  }

  #convert(type: Type): Shape {
    const { flags } = type;
    if (flags & TypeFlags.AnyOrUnknown) return ANY;
    if (flags & (NO_VALUE | TypeFlags.Never)) return { is: "union", options: [] };
    if (flags & TypeFlags.Null) return { is: "literal", value: null };
    if (flags & TypeFlags.String) return { is: "string" };
    if (flags & TypeFlags.Boolean) return { is: "boolean" };
    if (flags & TypeFlags.BigInt) return { is: "bigint" };
    if (type.isLiteralType()) return { is: "literal", value: type.value };
    if (type.isUnionType()) return this.#union(type.getTypes());
    if (flags & (TypeFlags.Number | TypeFlags.Enum)) return { is: "number" };
    if (type.isTemplateLiteralType() || type.isStringMappingType()) return this.#string(type);
    if (flags & TypeFlags.NonPrimitive) return anyObject();
    if (flags & TypeFlags.Instantiable) return this.#generic(type);
    if (type.isIntersectionType()) return this.#intersection(type, type.getTypes());
    return (type.isObjectType() && (this.#builtIn(type) ?? this.#object(type))) || this.#unsupported(type);
  }

  #unsupported(type: Type): Shape {
    return { is: "unsupported", type: this.#checker.typeToString(type), isUnresolved: false };
  }

  /** Notes a shape before its parts are converted, because they may refer to it. */
  #begin<S extends Shape>(type: Type, shape: S): S {
    this.#shapes.set(type.id, shape);
    return shape;
  }

  #generic(type: Type): Shape {
    const constraint = this.#constraintOf(type);
    return constraint === undefined || constraint.id === type.id ? ANY : this.shapeOf(constraint);
  }

  /** Needs no `#begin`: a union can contain itself only inside an object or a list. */
  #union(types: readonly Type[]): Shape {
    const shapes = types.map((type) => this.shapeOf(type));
    let options = [...new Set(shapes.flatMap((shape) => (shape.is === "union" ? shape.options : [shape])))];
    const isBoolean = (shape: Shape) => shape.is === "literal" && typeof shape.value === "boolean";
    if (new Set(options.filter(isBoolean).map((shape) => JSON.stringify(shape))).size === 2)
      options = [...options.filter((shape) => !isBoolean(shape)), { is: "boolean" }];
    return options.length === 1 ? options[0]! : { is: "union", options };
  }

  #string(type: Type): Shape {
    const pattern = this.#patternOf(type);
    if (pattern === undefined) return { is: "string" };
    const example = type.isTemplateLiteralType() ? type.texts.join("1") : "1"; // a digit fits any placeholder and any case
    return { is: "string", pattern, type: this.#checker.typeToString(type), example };
  }

  #patternOf(type: Type): string | undefined {
    if (type.isTemplateLiteralType()) return templatePattern(type);
    if (type.isStringMappingType()) return CASES[type.getSymbol()?.name ?? ""];
    return type.flags & TypeFlags.Number ? `^${NUMBER}$` : undefined;
  }

  /** A primitive or a built-in class with further members is a branded type, whose brand does not exist at run time. */
  #intersection(type: Type, parts: readonly Type[]): Shape {
    if (this.#checker.getReducedType(type).flags & TypeFlags.Never) return { is: "union", options: [] };
    const primitive = parts.find(({ flags }) => flags & TypeFlags.Primitive);
    if (primitive !== undefined) return this.shapeOf(primitive);
    if (parts.some(({ flags }) => flags & TypeFlags.Instantiable)) return this.#generic(type);
    const builtIns = parts.flatMap((part) => this.#builtIn(part) ?? []);
    return builtIns.find(({ is }) => is === "tuple") ?? builtIns[0] ?? this.#object(type) ?? this.#unsupported(type);
  }

  #builtIn(type: Type): Shape | undefined {
    if (!type.isObjectType()) return undefined;
    if (type.isTupleType()) return this.#tuple(type);
    const symbol = type.getSymbol();
    const isStandard = symbol?.declarations.some(({ path }) => STANDARD.test(path));
    switch (isStandard ? symbol!.name : "") {
      case "Date":
        return { is: "date" };
      case "Uint8Array":
        return { is: "bytes" };
      case "Object":
        return { is: "nonNull" };
      case "Array":
      case "ReadonlyArray":
      case "ArrayLike":
      case "Iterable":
        return this.#fill(type, { is: "array", item: ANY });
      case "Set":
      case "ReadonlySet":
        return this.#fill(type, { is: "set", item: ANY });
      case "Map":
      case "ReadonlyMap":
        return this.#fill(type, { is: "map", key: ANY, item: ANY });
      default:
        return this.#arrayInterface(type, symbol);
    }
  }

  /** Recognizes `interface JsonArray extends Array<Json> {}`. */
  #arrayInterface(type: Type, symbol: TypeSymbol | undefined): Shape | undefined {
    if (symbol?.flags !== SymbolFlags.Interface || !this.#checker.isArrayLikeType(type)) return undefined;
    const shape = this.#begin(type, { is: "array", item: ANY });
    shape.item = this.shapeOf(type.getNumberIndexType()!);
    return shape;
  }

  #fill(type: Type, shape: Extract<Shape, { item: Shape }>): Shape {
    this.#begin(type, shape);
    const [first, second] = this.#checker.getTypeArguments(type as TypeReference);
    if (shape.is === "map") shape.key = this.shapeOf(first!);
    shape.item = this.shapeOf(shape.is === "map" ? second! : first!);
    return shape;
  }

  #tuple(type: TupleTypeReference): Shape {
    const shape = this.#begin<TupleShape>(type, { is: "tuple", items: [], required: 0, last: [] });
    const types = this.#checker.getTypeArguments(type);
    for (const [i, flags] of type.getTarget().elementFlags.entries()) {
      const item = flags & ElementFlags.Variadic ? ANY : this.shapeOf(types[i]!);
      if (flags & ElementFlags.Variable) shape.rest = item;
      else if (shape.rest !== undefined) shape.last.push(item);
      else shape.items.push(item);
      if (shape.rest === undefined && flags & ElementFlags.Required) shape.required++;
    }
    return shape;
  }

  /** Returns `undefined` for a function, and for an object with methods. */
  #object(type: Type): Shape | undefined {
    const missing = this.#missingBase(type, new Set());
    if (missing !== undefined) {
      this.unresolved++;
      return { is: "unsupported", type: missing, isUnresolved: true };
    }
    const properties = type.getProperties().filter(({ escapedName }) => !/^__[@#]/.test(escapedName));
    if (properties.some(({ flags }) => flags & SymbolFlags.Method)) return undefined;
    if (type.getCallSignatures().length + type.getConstructSignatures().length > 0) return undefined;
    const signatures = type.getIndexInfos().filter(({ keyType }) => !(keyType.flags & TypeFlags.ESSymbolLike));
    if (properties.length + signatures.length === 0) return this.#empty(type);
    const shape = this.#begin<ObjectShape>(type, { is: "object", members: [], others: [] });
    const types = this.#checker.getTypeOfSymbol(properties);
    shape.members = properties.map((property, i) => this.#member(property, types[i]!, type.isIntersectionType()));
    shape.others = signatures
      .map((signature) => this.#signature(signature))
      .filter(({ shape }) => !isNever(shape))
      .sort((a, b) => Number(a.keys === undefined) - Number(b.keys === undefined));
    return shape;
  }

  /** Returns a base type that the compiler cannot find. It would silently leave out that type's members. */
  #missingBase(type: Type, seen: Set<number>): string | undefined {
    if (seen.has(type.id)) return undefined;
    seen.add(type.id);
    const parts = [...(type.isIntersectionType() ? type.getTypes() : []), ...type.getAliasTypeArguments()];
    const symbol = type.getSymbol();
    const canExtend = symbol !== undefined && symbol.flags & (SymbolFlags.Interface | SymbolFlags.Class);
    for (const declaration of canExtend ? symbol.declarations : []) {
      const node = STANDARD.test(declaration.path) ? undefined : declaration.resolve();
      if (node === undefined || !(isInterfaceDeclaration(node) || isClassDeclaration(node))) continue;
      for (const clause of node.heritageClauses ?? []) {
        for (const name of clause.token === SyntaxKind.ExtendsKeyword ? clause.types : []) {
          const base = this.#checker.getTypeAtLocation(name);
          if (base.isErrorType()) return name.getText();
          parts.push(base);
        }
      }
    }
    return parts.map((part) => this.#missingBase(part, seen)).find((name) => name !== undefined);
  }

  /** A mapped type has no members yet if its keys are a type parameter, as in `Record<K, number>`. */
  #empty(type: Type): Shape {
    if (!type.isMappedType() || !(type.getConstraintType().flags & TypeFlags.Instantiable)) return { is: "nonNull" };
    return { is: "object", members: [], others: [{ shape: this.shapeOf(type.getTemplateType()) }] };
  }

  #member(property: TypeSymbol, type: Type, mayBeBrand: boolean): Member {
    const { name, flags } = property;
    const isBrand = mayBeBrand && name.startsWith("_") && BRAND.test(name);
    const { shape, optional } = isBrand ? { shape: ANY, optional: true } : this.parameterOf(type);
    const text = property.getDocumentationComment(this.#checker);
    return { name, shape, optional: optional || (flags & SymbolFlags.Optional) !== 0, ...(text && { text }) };
  }

  #signature({ keyType, valueType }: IndexInfo): ObjectShape["others"][number] {
    const primitive =
      keyType.isIntersectionType() && keyType.getTypes().find(({ flags }) => flags & TypeFlags.Primitive);
    const keys = this.#patternOf(primitive || keyType);
    return { shape: this.shapeOf(valueType), ...(keys !== undefined && { keys }) };
  }
}

/** Returns the shape of the type `object`. */
function anyObject(): Shape {
  return {
    is: "union",
    options: [
      { is: "object", members: [], others: [{ shape: ANY }] },
      { is: "array", item: ANY },
      { is: "set", item: ANY },
      { is: "map", key: ANY, item: ANY },
    ],
  };
}

/** As in the compiler, a string ends at the first occurrence of the text after it. So matching takes linear time. */
function templatePattern(type: TemplateLiteralType): string {
  const texts = type.texts.map((text) => text.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&"));
  const spans = type.getTypes().map(({ flags }, i, all) => {
    const after = texts[i + 1]!;
    if (flags & TypeFlags.Number) return NUMBER + after;
    if (flags & TypeFlags.BigInt) return String.raw`-?\d+${after}`;
    if (i === all.length - 1) return String.raw`[\s\S]*${after}`;
    return after === "" ? String.raw`[\s\S]` : String.raw`(?:(?!${after})[\s\S])*${after}`;
  });
  return `^${texts[0]}${spans.join("")}$`;
}

/**
 * Widens a type that was inferred from a default. `null` and `[]` say nothing about the values that come later, although the
 * compiler infers `null` and `never[]`.
 */
export function widen(shape: Shape, around: readonly Shape[] = []): Shape {
  if (isNever(shape) || (shape.is === "literal" && shape.value === null)) return ANY;
  if (shape.is === "array" && isNever(shape.item)) return { is: "array", item: ANY };
  if (shape.is !== "object" || around.length > 1 || around.includes(shape)) return shape;
  const members = shape.members.map((member) => ({ ...member, shape: widen(member.shape, [...around, shape]) }));
  return { ...shape, members };
}
