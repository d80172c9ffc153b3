/** The indexes of a class, validated against its fields and getters. */
import { NAME, snake } from "../../names.ts";
import { checkOptions } from "../../options/check.ts";
import { INDEX } from "../../options/entities.ts";
import type { Shape } from "../../shapes/shape.ts";
import { jsonSchemaLike } from "../jsonschema.ts";
import type { Kind } from "../kind.ts";
import { type IndexOptions, isIndex, OPTIONS } from "./api.ts";
import { declaredTypes, orderType, typedOrderValue } from "./order.ts";
import { groupsOf } from "./rows.ts";

const INDEXES_MAX = 8;
const ORDER_MAX = 3;

export class DeclaredIndex {
  /** The static field, such as `byCity`. Clients query `by_city`. */
  readonly name: string;
  readonly outside: string;
  /** The name in messages: `Gig.byCity`. */
  readonly title: string;
  readonly by: string | undefined;
  /** A word of `types`, or "any". */
  readonly groupType: string;
  readonly order: readonly string[];
  readonly orderTypes: readonly string[];
  readonly where: string | undefined;
  readonly fields: readonly string[];
  /** Whether computing the rows runs the author's code. */
  readonly hasGetter: boolean;
  readonly #hasDeclaredGroupType: boolean;
  readonly #version: number;
  readonly #kind: Kind;

  /** Throws a TypeError if the index is invalid. */
  constructor(kind: Kind, base: Function, name: string, options: IndexOptions) {
    checkOptions(INDEX, options);
    const { by, order = [], types = {}, where, fields = [], version = 0 } = options;
    const check = (option: string, member: unknown) => checkedMember(kind, base, option, member);
    this.name = name;
    this.outside = snake(name);
    this.title = `${kind.cls.name}.${name}`;
    this.by = by === undefined ? undefined : check("by", by);
    this.order = [order].flat().map((member) => check("order", member));
    this.where = where === undefined ? undefined : check("where", where);
    this.fields = [...new Set([fields].flat())].map((member) => check("fields", member));
    const members = [by, where, ...this.order, ...this.fields].filter((member) => member !== undefined);
    this.hasGetter = members.some((member) => member !== "id" && !kind.fields.has(member));
    this.#version = version;
    this.#kind = kind;
    if (!NAME.test(this.outside)) throw new TypeError("its name must have up to 63 letters and digits");
    if (this.order.length > ORDER_MAX) throw new TypeError(`\`order\` can name ${ORDER_MAX} values at most`);
    if (version !== version >>> 0) throw new TypeError("`version` must be an integer from 0 to 4294967295");
    const declared = declaredTypes(types, [by, ...this.order]);
    this.groupType = by === undefined ? "any" : (declared.get(by) ?? orderType(this.#initial(by)));
    this.#hasDeclaredGroupType = by !== undefined && declared.has(by);
    if (by !== undefined) groupsOf(this.#initial(by), this.groupType, by);
    this.orderTypes = this.order.map((member) => declared.get(member) ?? orderType(this.#initial(member)));
    for (const [i, member] of this.order.entries()) typedOrderValue(this.#initial(member), this.orderTypes[i]!, member);
  }

  #stored(name: string): string {
    return this.#kind.fields.renames.stored.get(name) ?? name;
  }

  /** Returns a field's initial value, which stands for its type. A getter has none. */
  #initial(name: string): unknown {
    const { fields } = this.#kind;
    return name === "id" ? "" : fields.has(name) ? fields.initial[this.#stored(name)] : undefined;
  }

  /** Returns the type of `by`: the one in `types`, or else the compiler's, or else that of the initial value. */
  #groupShape(): Shape {
    const { by, groupType } = this;
    const types = by === undefined || this.#hasDeclaredGroupType ? undefined : this.#kind.types;
    const derived = types?.fields.get(by!) ?? types?.getters.get(by!);
    if (derived !== undefined && derived.is !== "any") return derived;
    return { is: groupType === "number" || groupType === "boolean" ? groupType : "any" };
  }

  /** Returns the index as `hello` has it. Renaming a field keeps the index, because its stored name counts. */
  describe(): object {
    const word = (name: string) => this.#stored(name).replace(/[ ,]/g, "_");
    return {
      name: this.outside,
      by: this.by && word(this.by),
      ...describeGroups(this.#groupShape()),
      order: this.order.map(word).join(" "),
      order_types: this.orderTypes.join(" ") || undefined,
      where: this.where && word(this.where),
      fields: this.fields.join(" "),
      version: this.#version,
      value: jsonSchemaLike(Object.fromEntries(this.fields.map((name) => [name, this.#initial(name)]))),
      ...this.#kind.policy?.describeQuery(this.name),
    };
  }
}

/** Returns the types that one group of a value can have. */
function choicesOf(shape: Shape): Shape[] {
  if (shape.is === "union") return shape.options.flatMap(choicesOf);
  if (shape.is === "array" || shape.is === "set") return shape.item.is === "union" ? shape.item.options : [shape.item];
  return [shape];
}

/** Returns `by_values` or `by_type`, if the type limits the groups. */
function describeGroups(shape: Shape): object {
  const choices = choicesOf(shape).filter((choice) => choice.is !== "literal" || choice.value !== null);
  const isNumeric = (choice: Shape) => /number|bigint/.test(choice.is === "literal" ? typeof choice.value : choice.is);
  if (choices.length === 0) return {};
  if (choices.every(isNumeric)) return { by_type: "integer" }; // the members of an enum can be combined as flags
  const values = choices.flatMap((choice) =>
    choice.is === "literal" ? [String(choice.value)] : choice.is === "boolean" ? ["true", "false"] : [undefined],
  );
  return values.every((value) => value?.includes("\0") === false) ? { by_values: values } : {};
}

/** Returns a class's own and inherited indexes, or `undefined` if it has none. Throws a Mistake. */
export function findIndexes(kind: Kind, base: Function): DeclaredIndex[] | undefined {
  for (const [name, value] of Object.entries(kind.fields.initial))
    if (isIndex(value)) throw kind.mistake(`has an index in the instance field ${name}: add \`static\``);
  const found = new Map<string, DeclaredIndex>();
  for (const [name, value] of staticFields(kind.cls, base)) {
    if (!isIndex(value)) continue;
    try {
      const index = new DeclaredIndex(kind, base, name, value[OPTIONS]);
      if (found.has(index.outside)) throw new TypeError(`another index also has the external name ${index.outside}`);
      found.set(index.outside, index);
    } catch (error) {
      throw kind.mistake(`has an invalid index ${name}: ${(error as Error).message}`);
    }
  }
  if (found.size > INDEXES_MAX) throw kind.mistake(`has ${found.size} indexes; the limit is ${INDEXES_MAX}`);
  return found.size === 0 ? undefined : [...found.values()];
}

function staticFields(cls: Function, base: Function): Map<string, unknown> {
  if (cls === base) return new Map();
  const all = staticFields(Object.getPrototypeOf(cls) as Function, base);
  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(cls))) all.set(name, value);
  return all;
}

function checkedMember({ cls, fields }: Kind, base: Function, option: string, name: unknown): string {
  if (typeof name !== "string") throw new TypeError(`\`${option}\` expects the name of a field or getter`);
  if (name === "id" || fields.has(name)) return name;
  let member: PropertyDescriptor | undefined;
  for (let owner: object = cls.prototype; owner !== base.prototype; owner = Object.getPrototypeOf(owner) as object)
    member ??= Object.getOwnPropertyDescriptor(owner, name);
  if (member?.get !== undefined) return name;
  const refuse = (why: string) => new TypeError(`\`${option}\` names ${name}, which ${why}`);
  if (member !== undefined) throw refuse(`is a method: use a synchronous getter, \`get ${name}() { … }\``);
  if (fields.collections?.all.some((field) => field.name === name)) throw refuse("is a table or log");
  throw refuse(`is neither a getter nor a field of ${cls.name}'s initial state`);
}
