/**
 * Reads the members of a request from a plain JavaScript method, which has no types: `book({ seat, guest = "ann" })`.
 * Nodes need the names to delay a call for newer code.
 */

/** The members that a method takes its request apart into. */
export interface Members {
  readonly schema: { readonly type: "object"; readonly properties: Readonly<Record<string, object>> };
  /** Whether there can be no request at all: `find({ name } = {})`. */
  readonly areOptional: boolean;
}

/** Returns the members that a method takes a request apart into, or `undefined` if it does not. */
export function membersOf(method: Function): Members | undefined {
  const pattern = /^(?:async\s+)?[\w$]+\s*\(\s*\{([^{}[\]()]*)\}\s*(=?)/.exec(method.toString()); // nothing intricate
  if (pattern === null) return undefined;
  const parts = pattern[1]!.split(",").map((part) => part.trim());
  const names = parts.filter((part) => part !== "" && !part.startsWith("..."));
  if (!names.every((part) => /^[\w$]+\s*(?:[:=]|$)/.test(part))) return undefined;
  const properties = Object.fromEntries(names.map((part) => [part.split(/[\s:=]/, 1)[0]!, typeOf(part)]));
  return { schema: { type: "object", properties }, areOptional: pattern[2] !== "" };
}

/** Returns whether a method has no parameter, and so ignores its request. */
export function takesNothing(method: Function): boolean {
  const source = method.toString();
  return /^(?:async\s+)?[\w$]+\s*\(\s*\)/.test(source) && !/\barguments\b/.test(source);
}

/** Returns the schema of a member: with its default value, if that is a plain one. */
function typeOf(part: string): object {
  const [, text] = part.split("=");
  if (text === undefined) return {};
  try {
    return { default: JSON.parse(text) as unknown };
  } catch {
    return {};
  }
}
