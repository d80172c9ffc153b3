/** Finds parents that cannot give roles. These are warnings, because another program may serve a parent. */
import { kindName } from "../../names.ts";
import type { Mistake } from "../faults.ts";
import type { Kind } from "../kind.ts";

/** Returns the warnings about the parents of a program's kinds. */
export function parentWarnings(kinds: ReadonlyMap<string, Kind>): Mistake[] {
  return [...kinds.values()].flatMap((kind) => {
    const given = kind.policy?.parentKind;
    if (given === undefined) return [];
    const name = typeof given === "string" ? given : kindName(given);
    const parent = kinds.get(name);
    if (parent ? parent.policy !== undefined : typeof given !== "string") return [];
    const why = parent ? "has no policy and therefore gives no roles" : "is not among this program's kinds";
    return [kind.mistake(`has the parent ${name}, which ${why}`)];
  });
}
