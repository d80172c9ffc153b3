/** Instances of subclasses of `Array`, `Date`, `Map` and `Set`, such as the rows that a database driver returns. */

const CONVERT = { Array: "[...value]", Date: "new Date(value)", Map: "new Map(value)", Set: "new Set(value)" };

/** Returns the serializable built-in class that an object belongs to, directly or not. */
export function baseOf(value: object): keyof typeof CONVERT | undefined {
  if (Array.isArray(value)) return "Array";
  if (value instanceof Date || Object.prototype.toString.call(value) === "[object Date]") return "Date";
  return value instanceof Map ? "Map" : value instanceof Set ? "Set" : undefined;
}

/** Returns a sentence that says how an instance of such a subclass is read back, and how to convert it. */
export function describeConversion(value: object, name: string): string {
  const base = baseOf(value)!;
  const own = (value.constructor as Function | undefined)?.name || "a subclass";
  return `${name} is an instance of ${own}, which would be read back as a plain ${base}: use ${CONVERT[base]}`;
}
