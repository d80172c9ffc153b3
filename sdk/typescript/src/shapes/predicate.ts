/**
 * Compiles a shape to a function that tells whether a value conforms as it is. Most requests do.
 *
 * Generated code reads each member at a place of its own, which V8 optimizes far better than a loop over the shape. The
 * function may answer false for any unusual value, because conform.ts then decides.
 */
import { expressionOf, type Member, type ObjectShape, type Shape, type TupleShape } from "./shape.ts";

export type Predicate = (value: unknown) => boolean;

/** Returns the predicate of a shape. */
export function predicateOf(shape: Shape): Predicate {
  const writer = new Writer();
  const test = writer.test(shape, "v");
  try {
    // The only texts from the application are member names, which are quoted.
    // eslint-disable-next-line @typescript-eslint/no-implied-eval
    const make = new Function("c", `${writer.functions.join("\n")}\nreturn (v) => ${test};`);
    return make(writer.constants) as Predicate;
  } catch (error) {
    if (error instanceof EvalError) return () => false; // --disallow-code-generation-from-strings
    throw error;
  }
}

class Writer {
  readonly functions: string[] = [];
  readonly constants: unknown[] = [];
  readonly #names = new Map<Shape, string>();

  /** Returns an expression that tests the expression `v`. */
  test(shape: Shape, v: string): string {
    switch (shape.is) {
      case "any":
      case "unsupported":
        return "true";
      case "nonNull":
        return `${v} != null`;
      case "number":
      case "boolean":
      case "bigint":
        return `typeof ${v} === "${shape.is}"`;
      case "string": {
        const matches = shape.pattern && ` && ${this.#constant(expressionOf(shape.pattern))}.test(${v})`;
        return `typeof ${v} === "string"${matches ?? ""}`;
      }
      case "literal":
        return `${v} === ${typeof shape.value === "bigint" ? `${shape.value}n` : JSON.stringify(shape.value)}`;
      case "date":
        return `${v} instanceof Date`;
      case "bytes":
        return `${v} instanceof Uint8Array`;
      case "union":
        return `(${shape.options.map((option) => this.test(option, v)).join(" || ") || "false"})`;
      case "array":
        return this.#call(shape, v, () => `${unless("Array.isArray(v)")} ${this.#items(shape.item, "0", "v.length")}`);
      case "set":
        return this.#call(shape, v, () => `${unless("v instanceof Set")} for (x of v) ${this.#require(shape.item)}`);
      case "map":
        return this.#call(shape, v, () => {
          const entry = `${this.#require(shape.key, "k")} ${this.#require(shape.item)}`;
          return `${unless("v instanceof Map")} for (const [k, x] of v) { ${entry} }`;
        });
      case "tuple":
        return this.#call(shape, v, () => this.#tuple(shape));
      case "object":
        return this.#call(shape, v, () => this.#object(shape));
    }
  }

  #constant(value: unknown): string {
    return `c[${this.constants.push(value) - 1}]`;
  }

  /** Returns a call of the shape's function, which is generated once. */
  #call(shape: Shape, v: string, body: () => string): string {
    let name = this.#names.get(shape);
    if (name === undefined) {
      this.#names.set(shape, (name = `f${this.#names.size}`));
      const text = body();
      this.functions.push(`function ${name}(v) { let x; ${text} return true; }`);
    }
    return `${name}(${v})`;
  }

  #require(shape: Shape, v = "x"): string {
    return unless(this.test(shape, v));
  }

  #items(shape: Shape, from: string, to: string): string {
    return `for (let i = ${from}; i < ${to}; i++) { x = v[i]; ${this.#require(shape)} }`;
  }

  #tuple({ items, required, rest, last }: TupleShape): string {
    const most = rest === undefined ? items.length : Infinity;
    const end = `v.length - ${last.length}`;
    return [
      unless(`Array.isArray(v) && v.length >= ${required + last.length} && v.length <= ${most}`),
      ...items.map((item, i) => `if (${i} < ${end}) { x = v[${i}]; ${this.#require(item)} }`),
      rest === undefined ? "" : this.#items(rest, String(items.length), end),
      ...last.map((item, i) => `x = v[${end} + ${i}]; ${this.#require(item)}`),
    ].join(" ");
  }

  /** Tests tags first, so that a union soon leaves a wrong option. `n` counts the known members, to detect others. */
  #object({ members, others }: ObjectShape): string {
    const isTag = ({ shape }: Member) => shape.is === "literal";
    const tests = [...members.filter(isTag), ...members.filter((member) => !isTag(member))].map((member) => {
      const name = JSON.stringify(member.name);
      const value =
        member.name in Object.prototype ? `Object.hasOwn(v, ${name}) ? v[${name}] : undefined` : `v[${name}]`;
      const absent = member.optional ? "" : "else return false;";
      return `x = ${value}; if (x !== undefined) { n++; ${this.#require(member.shape)} } ${absent}`;
    });
    const start = `${unless("v != null && v.constructor === Object")} let n = 0; ${tests.join(" ")}`;
    if (others.length === 0) return `${start} for (const k in v) n--; ${unless("n === 0")}`;
    const signatures = others.map(({ keys, shape }) => {
      const applies = keys === undefined ? "true" : `${this.#constant(expressionOf(keys))}.test(k)`;
      return `if (${applies}) { ${this.#require(shape)} continue; }`;
    });
    const known = this.#constant(new Set(members.map(({ name }) => name)));
    const skip = members.length === 0 ? "" : `if (${known}.has(k)) continue;`;
    return `${start} for (const k in v) { ${skip} x = v[k]; ${signatures.join(" ")} return false; }`;
  }
}

/** Returns a statement that answers false unless a condition holds. */
function unless(condition: string): string {
  return `if (!(${condition})) return false;`;
}
