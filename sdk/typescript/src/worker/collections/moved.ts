/**
 * Brings the items that `upgrade` moves into a collection to the current format.
 *
 * An entity that was loaded in every release has moved its items earlier, and reads them through `upgradeEntry`. One that
 * slept through a release must get the same values. The class does not say which release moved the items, so their format
 * follows from what `upgrade` did with them. Where that leaves two possibilities, the upgrade fails until the author says.
 */
import { read, write } from "../../values.ts";
import type { CollectionField } from "./field.ts";

/** The result of {@link entriesOfVersion}. */
export class VersionedItems {
  readonly version: number;
  readonly items: unknown;

  constructor(version: number, items: unknown) {
    this.version = version;
    this.items = items;
  }
}

/**
 * Says, in the result of `upgrade`, that the items for a table or log have the format of `version`. They are then passed
 * through `upgradeEntry` with that version: `return { ...state, payments: entriesOfVersion(1, amounts) }`.
 */
export function entriesOfVersion(version: number, items: object | null | undefined): object {
  if (!Number.isInteger(version) || version < 0) throw new TypeError("expected entriesOfVersion(version, items)");
  return new VersionedItems(version, items);
}

/** The state before `upgrade`, and what `upgrade` left alone. */
export interface Origin {
  readonly state: unknown;
  readonly version: number;
  /** The collections for which the result has no member. */
  readonly others: readonly CollectionField[];
}

/** Returns the values of `data`, which `upgrade` has returned for a collection, in the current format. */
export function currentValues(field: CollectionField, data: unknown, values: unknown[], origin: Origin): unknown[] {
  if (!field.hasUpgrade) return values;
  const isCopy = contains(origin.state, write(data, field.title));
  return isCopy ? ofSavedItems(field, values, origin) : ofBuiltItems(field, values, origin.version);
}

/** Returns copies of values of a version in the current format. */
export function upgradeAll(field: CollectionField, values: unknown[], version: number): unknown[] {
  return values.map((value) => field.upgrade(read(write(value, field.title)), version));
}

/** Converts items that are as the old version saved them, so that every conversion since then is still to be done. */
function ofSavedItems(field: CollectionField, values: unknown[], { version, others }: Origin): unknown[] {
  const first = attempt(field, values, version); // the hook need not know a version that had no entries
  const differs = first !== undefined && !areSame(first, values);
  // Entities of earlier releases of Troupe have moved to version 1 without the hook, and sleeping ones must equal them.
  if (differs && version === 0) {
    if (field.version === 1) warnUnconverted(field);
  } else if (differs) {
    const mayBeForOthers =
      version === field.version - 1 && others.some((other) => areSame(attempt(other, values, version), first));
    if (mayBeForOthers) throw unclear(field, version);
    return first;
  }
  for (let later = version + 1; later < field.version; later++) {
    const converted = upgradeAll(field, values, later);
    if (!areSame(converted, values)) return converted;
  }
  return values;
}

/** Converts items that `upgrade` has built, in the current format or in that of the release that introduced the move. */
function ofBuiltItems(field: CollectionField, values: unknown[], version: number): unknown[] {
  for (let later = version + 1; later < field.version; later++) {
    const converted = attempt(field, values, later);
    if (converted === undefined || areSame(converted, values)) continue;
    if (!fit(field, values) || values.every((value, i) => isPartOf(value, converted[i]))) return converted;
    throw unclear(field, version);
  }
  return values;
}

/** Returns the converted values, or `undefined` if the hook cannot convert them to the declared type. */
function attempt(field: CollectionField, values: unknown[], version: number): unknown[] | undefined {
  try {
    const converted = upgradeAll(field, values, version);
    return fit(field, converted) ? converted : undefined;
  } catch {
    return undefined;
  }
}

const warned = new WeakSet<CollectionField>();

function warnUnconverted(field: CollectionField): void {
  if (warned.has(field)) return;
  warned.add(field);
  console.warn(
    `${field.title}: the items of a version 0 state do not pass through \`upgradeEntry\`. In \`upgrade\`, return ` +
      "entriesOfVersion(0, items) to convert them, or entriesOfVersion(1, items) to keep them as they are",
  );
}

function unclear({ title, version: current }: CollectionField, version: number): TypeError {
  return new TypeError(
    `${title}: cannot tell whether the items of a version ${version} state still need \`upgradeEntry\`. In \`upgrade\`, ` +
      `return entriesOfVersion(N, items), where N is the version whose format they have (${current} if it is the current one)`,
  );
}

function fit(field: CollectionField, values: unknown[]): boolean {
  return values.every((value) => field.issues(value) === undefined);
}

function areSame(a: unknown, b: unknown): boolean {
  return a !== undefined && write(a, "an entry") === write(b, "an entry");
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === "[object Object]";
}

/** Returns whether `whole` differs from `part` only by further members. */
function isPartOf(part: unknown, whole: unknown): boolean {
  if (!isRecord(part) || !isRecord(whole)) return areSame(whole, part);
  return Object.entries(part).every(([name, member]) => member === undefined || isPartOf(member, whole[name]));
}

/** Returns whether a member of a state, at any depth, has this JSON text. */
function contains(state: unknown, text: string): boolean {
  return isRecord(state) && Object.values(state).some((one) => write(one, "a state") === text || contains(one, text));
}
