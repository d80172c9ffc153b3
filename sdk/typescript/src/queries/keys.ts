/** Converts groups and order values for the node. Workers and clients share this, so that a query matches its rows. */
import { BadValue } from "../badvalue.ts";
import { toWellFormed } from "../unicode.ts";

export const GROUP_BYTES_MAX = 255;

export type OrderValue = string | number | bigint | boolean | null;

/** Returns the text of a group, or `""` for none. Throws a BadValue that begins with `name`. */
export function groupText(value: unknown, name: string): string {
  if (typeof value === "string") return toWellFormed(value);
  if (value === null || value === undefined) return "";
  if (typeof value === "boolean" || typeof value === "bigint") return String(value);
  if (typeof value === "number" && Number.isInteger(value) && !String(value).includes("e")) return String(value);
  throw new BadValue(`${name} is ${shown(value)}, but a group must be a string, a boolean or an integer`);
}

/** Returns whether a value is NaN or an invalid date. */
export function isNotANumber(value: unknown): boolean {
  return (typeof value === "number" || tagOf(value) === "Date") && Number.isNaN(Number(value));
}

/** Returns an order value that `write` turns into plain JSON. Throws a BadValue that begins with `name`. */
export function orderValue(value: unknown, name: string): OrderValue {
  if (typeof value === "string") return toWellFormed(value);
  if (value === null || value === undefined || typeof value === "boolean") return value ?? null;
  if (typeof value === "bigint") return String(Number(value)) === String(value) ? Number(value) : value;
  if ((typeof value === "number" || tagOf(value) === "Date") && !isNotANumber(value))
    return Math.max(-Number.MAX_VALUE, Math.min(Number(value), Number.MAX_VALUE));
  throw new BadValue(
    `${name} is ${shown(value)}, but an order value must be null, a boolean, a string, a valid date or a number`,
  );
}

/** Returns the name of a value's built-in class. Fake timers and frames have their own `Date`. */
function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function shown(value: unknown): string {
  return typeof value === "number" || typeof value === "bigint" ? String(Number(value)) : `of type ${tagOf(value)}`;
}
