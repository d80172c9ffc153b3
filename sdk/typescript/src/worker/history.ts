/** The declaration with which a kind asks the node to record its changes. */
import { checkOptions } from "../options/check.ts";
import { HISTORY } from "../options/entities.ts";
import type { Kind } from "./kind.ts";

const DECLARATION: unique symbol = Symbol.for("troupe.history");
const CHANGES_MAX = 1_000_000;
const DAYS_MAX = 3650;
const NAMES_MAX = 64;
const NAME_BYTES_MAX = 255;

/** Options for {@link keepHistory}. */
export interface HistoryOptions {
  /** How many records each entity keeps. Default: 1000. */
  readonly changes?: number;
  /** For how many days a record is kept. Default: 30. */
  readonly days?: number;
  /** Members of requests whose values are recorded, or methods whose whole request is. Default: only the members' names. */
  readonly requests?: readonly string[];
  /**
   * Names of members, at any depth of requests and states, of methods, or of collections with secret keys. Their values are not
   * recorded. Names that contain `passw`, `secret` or `token` are always redacted.
   */
  readonly redact?: readonly string[];
  /** Whether the history outlives the entity's deletion. Default: `false`. */
  readonly afterDelete?: boolean;
}

/** The result of {@link keepHistory}. */
export interface KeptHistory {
  readonly [DECLARATION]: HistoryOptions;
}

/**
 * Records who changed a kind's entities, when and how. Assign the result to a static field of any name.
 *
 * ```ts
 * static history = keepHistory({ changes: 1000, days: 30, requests: ["cents"], redact: ["card"] });
 * ```
 *
 * A subclass inherits the declaration, unless it has its own.
 */
export function keepHistory(options: HistoryOptions = {}): KeptHistory {
  checkOptions(HISTORY, options);
  const { changes, days, requests, redact, afterDelete } = options;
  checkCount("changes", changes, CHANGES_MAX);
  checkCount("days", days, DAYS_MAX);
  checkNames("requests", requests);
  checkNames("redact", redact);
  if (afterDelete !== undefined && typeof afterDelete !== "boolean")
    throw new TypeError("keepHistory: `afterDelete` must be true or false");
  return Object.defineProperty({}, DECLARATION, {
    value: { changes, days, requests, redact, afterDelete },
  }) as KeptHistory;
}

function checkCount(name: string, value: number | undefined, max: number): void {
  if (value !== undefined && !(Number.isInteger(value) && value >= 1 && value <= max))
    throw new TypeError(`keepHistory: \`${name}\` must be an integer from 1 to ${max}`);
}

function checkNames(option: string, names: readonly string[] | undefined): void {
  if (names !== undefined && !(Array.isArray(names) && names.length <= NAMES_MAX && names.every(isName)))
    throw new TypeError(
      `keepHistory: \`${option}\` must list up to ${NAMES_MAX} names of 1 to ${NAME_BYTES_MAX} bytes, without commas`,
    );
}

function isName(name: unknown): boolean {
  return typeof name === "string" && /^[^,]+$/.test(name) && new TextEncoder().encode(name).length <= NAME_BYTES_MAX;
}

function isHistory(value: unknown): value is KeptHistory {
  return typeof value === "object" && value !== null && Object.hasOwn(value, DECLARATION);
}

/** Returns the declaration of the nearest class below `base` that has one, as `hello` has it. Throws a Mistake. */
export function findHistory(kind: Kind, base: object): object | undefined {
  for (const [name, value] of Object.entries(kind.fields.initial))
    if (isHistory(value)) throw kind.mistake(`has keepHistory in the instance field ${name}: add \`static\``);
  for (let owner: object = kind.cls; owner !== base; owner = Object.getPrototypeOf(owner) as object) {
    const values = Reflect.ownKeys(owner).map((key): unknown => Object.getOwnPropertyDescriptor(owner, key)!.value);
    const [found, second] = new Set(values.filter(isHistory));
    if (second !== undefined) throw kind.mistake("uses keepHistory twice in one class: merge the options");
    if (found === undefined) continue;
    const { changes, days, requests, redact, afterDelete } = found[DECLARATION];
    return { changes, days, requests, redact: redact && withStoredNames(kind, redact), after_delete: afterDelete };
  }
  return undefined;
}

/** The node knows a renamed field only by its old name. It ignores case, `_` and `-`. */
function withStoredNames(kind: Kind, names: readonly string[]): string[] {
  const fold = (name: string) => name.toLowerCase().replace(/[-_]/g, "");
  const [all, folded] = [new Set(names), names.map(fold)];
  const collections = kind.fields.collections?.all.map(({ name, stored }) => [name, stored] as const) ?? [];
  for (const [name, stored] of [...kind.fields.renames.stored, ...collections])
    if (folded.includes(fold(name)) && !folded.includes(fold(stored))) all.add(stored);
  return [...all];
}
