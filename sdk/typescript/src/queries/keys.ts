/** Converts groups and order values for the node. Workers and clients share this, so that a query matches its rows. */
import { BadValue } from "../badvalue.ts";
import { isWellFormed } from "../unicode.ts";

export const GROUP_BYTES_MAX = 255;

/** Returns the text of a group, or `""` for none. Throws a BadValue that begins with `name`. */
export function groupText(value: unknown, name: string): string {
  if (typeof value === "string") return checkedText(value, name);
  if (value === null || value === undefined) return "";
  if (typeof value === "boolean") return String(value);
  if ((typeof value === "number" || typeof value === "bigint") && Number.isSafeInteger(Number(value)))
    return String(value);
  throw new BadValue(`${name} is ${shown(value)}, but a group must be a string, a boolean or an integer below 2^53`);
}

/** Returns an order value as JSON has it. Throws a BadValue that begins with `name`. */
export function orderValue(value: unknown, name: string): string | number | boolean | null {
  if (typeof value === "string") return checkedText(value, name);
  if (value === null || value === undefined || typeof value === "boolean") return value ?? null;
  const isNumeric = typeof value === "number" || typeof value === "bigint" || tagOf(value) === "Date";
  if (isNumeric && Math.abs(Number(value)) <= Number.MAX_SAFE_INTEGER) return Number(value);
  throw new BadValue(
    `${name} is ${shown(value)}, but an order value must be null, a boolean, a string, a valid date ` +
      "or a number between -2^53 and 2^53",
  );
}

function checkedText(text: string, name: string): string {
  if (!isWellFormed(text)) throw new BadValue(`${name} contains an unpaired surrogate`);
  return text;
}

/** Returns the name of a value's built-in class. Fake timers and frames have their own `Date`. */
function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function shown(value: unknown): string {
  return typeof value === "number" || typeof value === "bigint" ? String(Number(value)) : `of type ${tagOf(value)}`;
}
