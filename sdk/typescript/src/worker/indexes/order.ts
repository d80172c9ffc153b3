/** The types of order values. Types sort apart, so a value of another type would put its row in the wrong place. */
import { BadValue } from "../../badvalue.ts";
import { isNotANumber, type OrderValue, orderValue } from "../../queries/keys.ts";
import { classOf } from "../../values.ts";

const DECLARABLE: readonly unknown[] = ["date", "number", "string", "boolean"];

/** Returns a value's word in `order_types`. */
export function orderType(value: unknown): string {
  if (typeof value === "string" || typeof value === "boolean") return typeof value;
  if (typeof value === "number" || typeof value === "bigint") return "number";
  return value && classOf(value) === "Date" ? "date" : "any";
}

/** Returns the entries of the option `types`. Throws a TypeError if it is invalid. */
export function declaredTypes(types: unknown, names: readonly (string | undefined)[]): Map<string, string> {
  if (typeof types !== "object" || types === null || Array.isArray(types))
    throw new TypeError('`types` expects an object, such as { due: "date" }');
  const declared = new Map(Object.entries(types as Record<string, string>));
  for (const [name, type] of declared) {
    if (!names.includes(name)) throw new TypeError(`\`types\` names ${name}, which is not in \`order\` or \`by\``);
    if (!DECLARABLE.includes(type)) throw new TypeError(`the type of ${name} must be date, number, string or boolean`);
  }
  return declared;
}

/**
 * As `orderValue`, but refuses another type, and sorts NaN and invalid dates as null. Dates and numbers sort together, so
 * either fits both types.
 */
export function typedOrderValue(value: unknown, type: string, name: string): OrderValue {
  const json = isNotANumber(value) ? null : orderValue(value, name);
  if (json === null || type === "any" || orderType(json) === (type === "date" ? "number" : type)) return json;
  throw new BadValue(`${name} is a ${orderType(value)}, but the index sorts it as a ${type}: convert it first`);
}
