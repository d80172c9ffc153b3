/** One declared table or log, and the rules for its keys and values. The limits are those of the node. */
import { checkReadBack } from "../../difference.ts";
import { invalidArgument, Refused, resourceExhausted } from "../../errors.ts";
import { checkOptions, checkRequestAsOptions } from "../../options/check.ts";
import { RANGE } from "../../options/entities.ts";
import { issuesText, type StandardSchema } from "../../schemas.ts";
import { isWellFormed } from "../../unicode.ts";
import { read, write, writeStored } from "../../values.ts";
import { typeOf } from "../judging.ts";
import { prefixBounds } from "./prefix.ts";

const KEY_BYTES_MAX = 512;
const VALUE_BYTES_MAX = 1 << 20;

/** A table's key, or a log's sequence number. */
export type Key = string | number;

/** Exclusive bounds. `null` means no bound. */
export interface Bounds {
  after: Key | null;
  before: Key | null;
}

/** The parts of an entity class that concern its entries. */
export interface Owner {
  readonly name: string;
  readonly version?: number;
  readonly upgradeEntry?: unknown;
}

export class CollectionField {
  /** The name in the class. */
  readonly name: string;
  /** The name that the node knows. It differs after a declared rename. */
  readonly stored: string;
  readonly storedJson: string;
  /** The name for messages, such as `Chat.messages`. */
  readonly title: string;
  readonly isLog: boolean;
  readonly schema: StandardSchema | undefined;
  readonly #owner: Owner;

  constructor(owner: Owner, name: string, stored: string, isLog: boolean, schema: StandardSchema | undefined) {
    this.name = name;
    this.stored = stored;
    this.title = `${owner.name}.${name}`;
    this.storedJson = write(stored, this.title);
    this.isLog = isLog;
    this.schema = schema;
    this.#owner = owner;
  }

  get type(): "log" | "table" {
    return this.isLog ? "log" : "table";
  }

  /** Returns a valid key. Keys often come from a client, so an invalid one throws a refusal. */
  key(key: unknown, what = this.isLog ? "a sequence number" : "a key", ifTooLong = "RESOURCE_EXHAUSTED"): Key {
    if (this.isLog) {
      if (typeof key === "number" && Math.floor(key) === key) return key;
      throw invalidArgument(`${this.title}: ${what} must be an integer, not ${shown(key)}`);
    }
    if (typeof key !== "string") throw invalidArgument(`${this.title}: ${what} must be a string, not ${shown(key)}`);
    const bytes = Buffer.byteLength(key);
    if (bytes > KEY_BYTES_MAX)
      throw new Refused(ifTooLong, `${this.title}: ${what} has ${bytes} bytes; the limit is ${KEY_BYTES_MAX}`);
    if (!isWellFormed(key)) throw invalidArgument(`${this.title}: ${what} contains an unpaired surrogate`);
    return key;
  }

  /** Returns the bounds of a range. A method's whole request can serve as a range; `isRequest` says that it does. */
  bounds(range: unknown, isRequest: boolean): Bounds {
    const given = (range ?? {}) as Record<string, unknown>;
    if (typeOf(given) !== "an object")
      throw invalidArgument(
        `${this.title}: a range must be an object with \`after\` or \`before\`, not ${shown(given)}`,
      );
    (isRequest ? checkRequestAsOptions : checkOptions)(RANGE, given);
    const bound = (name: string) =>
      (given[name] ?? null) === null ? null : this.key(given[name], `\`${name}\``, "INVALID_ARGUMENT");
    const [after, before] = [bound("after"), bound("before")];
    if (!("prefix" in given)) return { after, before };
    if ((given["prefix"] ?? null) === null)
      throw invalidArgument(
        `${this.title}: \`prefix\` is ${String(given["prefix"])}; to read all keys, omit it or use ""`,
      );
    if (this.isLog) throw invalidArgument(`${this.title} is a log: only a table can be read by \`prefix\``);
    const within = prefixBounds(bound("prefix") as string, KEY_BYTES_MAX);
    return { after: tighter(after, within.after, 1), before: tighter(before, within.before, -1) };
  }

  /** Returns the JSON of a value. With `verifies`, also reads it back and compares it. */
  encode(key: Key, value: unknown, verifies: boolean): string {
    const name = `${this.title}[${JSON.stringify(key)}]`;
    if (value === undefined) throw new TypeError(`${name} is undefined, which cannot be serialized here: use null`);
    const text = writeStored(value, name);
    const bytes = Buffer.byteLength(text);
    if (bytes > VALUE_BYTES_MAX) throw resourceExhausted(`${name} has ${bytes} bytes; the limit is 1 MiB`);
    const issues = this.issues(value);
    if (issues !== undefined) throw new TypeError(`${name} does not match its schema: ${issues}`);
    if (verifies) checkReadBack(value, text, name, "entry");
    return text;
  }

  /** Returns how a value violates the schema, if it does. */
  issues(value: unknown): string | undefined {
    const checked = this.schema?.["~standard"].validate(value);
    if (checked instanceof Promise) throw new TypeError(`the schema of ${this.title} must be synchronous`);
    return checked?.issues && issuesText(checked.issues);
  }

  /** The version of the class. */
  get version(): number {
    return this.#owner.version ?? 0;
  }

  /** Whether the class has the hook `upgradeEntry`. */
  get hasUpgrade(): boolean {
    return this.#owner.upgradeEntry !== undefined;
  }

  /** Converts a value that `version` wrote to the current format. The hook gets `shownName` as the collection's name. */
  upgrade(value: unknown, version: number, shownName = this.name): unknown {
    if (version >= this.version || !this.hasUpgrade) return value;
    const { name, upgradeEntry: hook } = this.#owner;
    const upgraded: unknown = (hook as Function).call(this.#owner, shownName, value, version);
    if (upgraded === undefined)
      throw new TypeError(
        `${name}.upgradeEntry returned nothing for ${this.name}: return the value, even if unchanged`,
      );
    return read(write(upgraded, `${name}.upgradeEntry's result`));
  }

  /** Returns an entry in the form that authors get. */
  entry(key: Key, value: unknown): object {
    return this.isLog ? { seq: key, value } : { key, value };
  }
}

/** Returns the bound that admits fewer keys. `direction` is 1 for lower bounds, and -1 for upper ones. */
function tighter(a: Key | null, b: Key | null, direction: number): Key | null {
  return a === null || (b !== null && direction * compareKeys(b, a) > 0) ? b : a;
}

/** Describes an invalid argument. */
export function shown(value: unknown): string {
  return value === undefined || typeof value === "number" ? String(value) : typeOf(value);
}

/** Compares two keys of one collection. Strings are ordered by their UTF-8 bytes, which is the order of code points. */
export function compareKeys(a: Key, b: Key): number {
  if (typeof a === "number" || typeof b === "number") return Number(a) - Number(b);
  let i = 0;
  while (i < a.length && a.charCodeAt(i) === b.charCodeAt(i)) i++;
  return (a.codePointAt(i) ?? -1) - (b.codePointAt(i) ?? -1);
}
