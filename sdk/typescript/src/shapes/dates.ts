/** Parses RFC 3339. `Date.parse` accepts other formats and February 30, and rejects leap seconds. */

const RFC_3339 =
  /^(\d{4}-\d\d-\d\d)(?:[T ]((?:[01]\d|2[0-3]):[0-5]\d):([0-5]\d|60)(?:\.(\d+))?(Z|[+-](?:[01]\d|2[0-3]):[0-5]\d))?$/i;

/** Returns the time of an RFC 3339 text, or `undefined`. A date without a time is midnight in UTC. */
export function parseDate(text: string): Date | undefined {
  const [, day, minute = "00:00", second = "00", fraction = "", zone = "Z"] = RFC_3339.exec(text) ?? [];
  const midnight = new Date(`${day}T00:00:00Z`);
  if (Number.isNaN(midnight.getTime()) || midnight.toISOString().slice(0, 10) !== day) return undefined;
  const ms = Number(second) * 1000 + Number(fraction.slice(0, 3).padEnd(3, "0"));
  return new Date(Date.parse(`${day}T${minute}:00${zone.toUpperCase()}`) + ms);
}
