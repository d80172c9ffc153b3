/** Reads the doc comments of plain JavaScript methods, for `troupe methods` and `/v1/openapi.json`. */

const METHOD = /\/\*\*((?:(?!\*\/)[^])*)\*\/\s*(?:async\s+)?([\w$]+)\s*\(/g;
const NEXT_CLASS = /^(?:export\s+)?(?:default\s+)?class\s/m;

/** Returns the comments of a class's methods by their names. */
export function commentsOf(source: string, cls: string): ReadonlyMap<string, string> {
  const [, after = ""] = source.split(new RegExp(`\\bclass\\s+${cls.replaceAll("$", "\\$")}\\b`));
  const body = after.slice(0, NEXT_CLASS.exec(after)?.index);
  return new Map(Array.from(body.matchAll(METHOD), ([, comment, name]) => [name!, textOf(comment!)]));
}

/** Returns a comment without the stars at its lines. */
function textOf(comment: string): string {
  return comment.replace(/^[ \t]*\*? ?/gm, "").trim();
}
