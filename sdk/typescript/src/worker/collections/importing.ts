/** Validates the entries of an import, which come with the `judge` call of their state. */
import { invalidArgument } from "../../errors.ts";
import { issuesText } from "../../schemas.ts";
import { storedIssues } from "../../shapes/conform.ts";
import type { Shape } from "../../shapes/shape.ts";
import { read } from "../../values.ts";
import { typeOf } from "../judging.ts";
import type { Kind } from "../kind.ts";
import type { CollectionField, Key } from "./field.ts";

type Imported = [name: string, key: Key, json: string, version: number, isExported: boolean];

/** Throws a refusal that names the first entry that cannot be read or does not match its schema or type. */
export function checkEntries({ fields, types }: Kind, entries: readonly Imported[]): void {
  for (const [name, key, json, version, isExported] of entries) {
    const field = fields.collections!.all.find(({ stored }) => stored === name)!;
    let problem: string | undefined;
    try {
      problem = problemOf(field, types?.entries.get(field.name), field.upgrade(read(json), version), isExported);
    } catch (error) {
      problem = `cannot be read or upgraded: ${String(error)}`;
    }
    if (problem !== undefined) throw invalidArgument(`${field.title}[${JSON.stringify(key)}]: ${problem}`);
  }
}

/** An exported entry may have members that its schema does not declare, as it had in the store. */
function problemOf(
  field: CollectionField,
  shape: Shape | undefined,
  value: unknown,
  isExported: boolean,
): string | undefined {
  if (shape !== undefined) return storedIssues(shape, value, isExported ? "keep" : "refuse");
  const checked = field.schema?.["~standard"].validate(value);
  if (checked === undefined) return undefined;
  if (checked instanceof Promise) throw new TypeError("its schema must be synchronous");
  if (checked.issues !== undefined) return issuesText(checked.issues);
  if (isExported || typeOf(value) !== "an object" || typeOf(checked.value) !== "an object") return undefined;
  const unknown = Object.keys(value as object).find((name) => !Object.hasOwn(checked.value as object, name));
  return unknown === undefined ? undefined : `there is no field ${JSON.stringify(unknown)}`;
}
