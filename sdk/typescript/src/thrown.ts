/** Thrown values as text, for logs and spans. Browsers load this file too. */

type LineFilter = (line: string) => boolean;

/** Returns a member of an error as text. Programs can assign anything to it. */
export function textOf(member: unknown): string {
  return typeof member === "string" ? member : "";
}

/** Returns a thrown value that is not an error as text. */
export function shown(thrown: unknown): string {
  try {
    return JSON.stringify(thrown) ?? typeof thrown;
  } catch {
    return Object.prototype.toString.call(thrown);
  }
}

/** Returns an error with its stack and its causes. A long text loses its middle, so that frames remain. */
export function describeThrown(thrown: unknown, keeps: LineFilter = () => true, max = 60_000): string {
  const text = withCauses(thrown, keeps, 16);
  return text.length <= max ? text : `${text.slice(0, max / 2 - 3)}...${text.slice(-max / 2)}`;
}

function withCauses(thrown: unknown, keeps: LineFilter, causesMax: number): string {
  if (!(thrown instanceof Error)) return shown(thrown);
  const lines = textOf(thrown.stack ?? thrown.message)
    .split("\n")
    .filter(keeps);
  if (thrown instanceof AggregateError && Array.isArray(thrown.errors) && causesMax > 0)
    for (const part of thrown.errors.slice(0, 10)) lines.push(`including ${withCauses(part, keeps, causesMax >> 3)}`);
  const hasCause = thrown.cause !== undefined && causesMax > 0; // there may be a circle of them
  return lines.join("\n") + (hasCause ? `\ncaused by ${withCauses(thrown.cause, keeps, causesMax - 1)}` : "");
}
