/** Judges a state that comes from outside. Types are gone when the program runs, so the fields' first values stand for them. */
import { fromBase64 } from "../base64.ts";
import { Refused } from "../errors.ts";
import { issuesText, type StandardSchema } from "../schemas.ts";
import { baseOf } from "../subclasses.ts";
import { put } from "../values.ts";

type Members = Readonly<Record<string, unknown>>;

const MOMENT = /^\d{4}-\d\d-\d\d(?:T[\d:.]+(?:Z|[+-]\d\d:\d\d))?$/; // without a zone, the worker's would count

/** Returns the state as a class with these fields has it. Throws a refusal that names the field. */
export function judged(state: Members, fields: Members, schema: StandardSchema<any, any> | undefined): Members {
  if (schema !== undefined) return bySchema(state, schema);
  const unknown = Object.keys(state).find((name) => !(name in fields));
  if (unknown === undefined) return membersLike(state, fields, "");
  const known = Object.keys(fields).join(", ") || "none";
  throw new Refused("INVALID_ARGUMENT", `there is no field ${JSON.stringify(unknown)}; known fields: ${known}`);
}

function bySchema(state: Members, schema: StandardSchema<any, any>): Members {
  const checked = schema["~standard"].validate(state);
  if (checked instanceof Promise) throw new TypeError("`stateSchema` must be synchronous");
  if (checked.issues !== undefined) throw new Refused("INVALID_ARGUMENT", issuesText(checked.issues));
  const lost = Object.keys(state).find((name) => !Object.hasOwn(checked.value, name));
  if (lost !== undefined) throw new Refused("INVALID_ARGUMENT", `there is no field ${JSON.stringify(lost)}`);
  return checked.value;
}

function membersLike(given: Members, first: Members, path: string): Members {
  const made = {};
  for (const [name, value] of Object.entries(given))
    put(made, name, Object.hasOwn(first, name) ? like(value, first[name], path + name) : value);
  return made;
}

function like(value: unknown, first: unknown, path: string): unknown {
  if (first === undefined || first === null) return value;
  const wanted = typeOf(first);
  if (typeOf(value) === wanted)
    return wanted === "an object" ? membersLike(value as Members, first as Members, `${path}.`) : value;
  if (value === null && wanted === "a list") return []; // as SQL has it
  if (wanted === "a bigint" && Number.isSafeInteger(value)) return BigInt(value as number);
  if (wanted === "a Set" && (value === null || Array.isArray(value))) return new Set(value);
  if (wanted === "a Date" && typeof value === "string" && MOMENT.test(value) && !Number.isNaN(Date.parse(value)))
    return new Date(value);
  const bytes = wanted === "a Uint8Array" ? fromBase64(value) : undefined;
  if (bytes !== undefined) return bytes;
  throw new Refused("INVALID_ARGUMENT", `${path}: expected ${wanted} like the field's default, got ${typeOf(value)}`);
}

/** Returns the type of a value for a message, such as "a list". */
export function typeOf(value: unknown): string {
  if (value === null) return "null";
  if (typeof value !== "object") return `a ${typeof value}`;
  if (Array.isArray(value)) return "a list";
  const cls = value instanceof Uint8Array ? "Uint8Array" : baseOf(value);
  return cls === undefined ? "an object" : `a ${cls}`;
}
