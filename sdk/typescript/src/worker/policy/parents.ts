/** Finds parents that cannot give roles. These are warnings, because another program may serve a parent. */
import { kindName } from "../../names.ts";
import type { KindClass } from "../../types.ts";
import type { Mistake } from "../faults.ts";
import type { Kind } from "../kind.ts";

/** Returns the warnings about the parents of a program's kinds, and about the kinds in their rules for queries. */
export function parentWarnings(kinds: ReadonlyMap<string, Kind>): Mistake[] {
  const check = (kind: Kind, relation: string, given: string | KindClass | undefined): Mistake[] => {
    if (given === undefined) return [];
    const name = typeof given === "string" ? given : kindName(given);
    const parent = kinds.get(name);
    if (parent ? parent.policy !== undefined : typeof given !== "string") return [];
    const why = parent ? "has no policy and therefore gives no roles" : "is not among this program's kinds";
    return [kind.mistake(`${relation} ${name}, which ${why}`)];
  };
  return [...kinds.values()].flatMap((kind) => [
    ...check(kind, "has the parent", kind.policy?.parentKind),
    ...(kind.policy?.queryKinds ?? []).flatMap((of) => check(kind, "takes the roles for a query from", of)),
  ]);
}
