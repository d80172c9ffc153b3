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

/** The state before and after `upgrade`. */
export interface Origin {
  readonly before: unknown;
  readonly after: object;
  readonly version: number;
  /** The collections for which the result has no member. */
  readonly others: readonly CollectionField[];
  readonly all: readonly CollectionField[];
}

/** Returns the values of `data`, which `upgrade` has returned for a collection, in the current format. */
export function currentValues(field: CollectionField, data: unknown, values: unknown[], origin: Origin): unknown[] {
  if (!field.hasUpgrade) return values;
  const areSaved = areSavedItems(field, data, values, origin);
  if (areSaved && origin.version === 0 && convertsVersion0(field, values)) throw unclear(field, origin.version);
  for (let version = Math.max(origin.version, 1); version < field.version; version++) {
    // The hook need not know a version that had no entries, nor values that `upgrade` has built.
    const mustWork = areSaved && version > origin.version;
    const converted = mustWork ? upgradeAll(field, values, version) : attempt(field, values, version);
    if (converted === undefined || areSame(converted, values)) continue;
    if (!fit(field, values)) return converted;
    const mayBeForOthers = origin.others.some((other) => areSame(attempt(other, values, version), converted));
    if (mayBeForOthers && !areSaved && origin.version === field.version - 1) return values;
    if (mayBeForOthers) throw unclear(field, origin.version);
    if (values.every((value, i) => isPartOf(value, converted[i]))) return converted;
    if (areSaved && !ignoresName(field, values, converted, version, origin)) return converted;
    throw unclear(field, origin.version);
  }
  return values;
}

/**
 * Returns whether the hook has a conversion for these values that only version 0 gets. It may be meant for the items, or
 * only for entries that version 0 has written.
 */
function convertsVersion0(field: CollectionField, values: unknown[]): boolean {
  const converted = attempt(field, values, 0) ?? values;
  if (areSame(converted, values)) return false;
  return field.version === 1 || !areSame(attempt(field, values, 1), converted);
}

/**
 * Returns whether the hook converts the values under any name, while it could be meant for another collection. An entity
 * that has slept through a release moves lists together that other entities moved apart.
 */
function ignoresName(
  field: CollectionField,
  values: unknown[],
  converted: unknown[],
  version: number,
  origin: Origin,
): boolean {
  if (origin.version === field.version - 1) return false;
  if (!origin.all.some((other) => other !== field && areSame(attempt(other, values, version), converted))) return false;
  try {
    return areSame(upgradeAll(field, values, version, ""), converted);
  } catch {
    return false;
  }
}

/** Returns copies of values of a version in the current format. */
export function upgradeAll(field: CollectionField, values: unknown[], version: number, name?: string): unknown[] {
  return values.map((value) => field.upgrade(read(write(value, field.title)), version, name));
}

/** Returns whether the values are as the old version saved them. `upgrade` may have selected or sorted them. */
function areSavedItems(field: CollectionField, data: unknown, values: unknown[], { before, after }: Origin): boolean {
  const members = Object.entries(before ?? {}) as [string, unknown][];
  const own = members.filter(([name, member]) => name === field.stored && itemsIn(member).length > 0);
  return (own.length > 0 ? own : members).some(([name, member]) => {
    // A field that stays in the state could have the same values by chance, so only a whole copy counts.
    const stays = own.length === 0 && areSame(Reflect.get(after, name), member);
    return partsOf(member).some((part) => (stays ? areSame(part, data) : includesAll(itemsIn(part), values)));
  });
}

/** Returns a value and its members at any depth, outside of lists. */
function partsOf(value: unknown): unknown[] {
  return [value, ...(isRecord(value) ? Object.values(value).flatMap(partsOf) : [])];
}

function itemsIn(value: unknown): unknown[] {
  if (value instanceof Map || value instanceof Set || Array.isArray(value)) return [...value.values()];
  return isRecord(value) ? Object.values(value) : [];
}

function includesAll(items: unknown[], values: unknown[]): boolean {
  const texts = new Set(items.map((item) => write(item, "an item")));
  return values.every((value) => texts.has(write(value, "an item")));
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

function unclear({ title, version: current }: CollectionField, version: number): TypeError {
  return new TypeError(
    `${title}: \`upgrade\` must return entriesOfVersion(N, items). Troupe cannot tell whether the items of a version ` +
      `${version} state still need \`upgradeEntry\`. N is the version whose format they have; ${current} is the current one`,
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
