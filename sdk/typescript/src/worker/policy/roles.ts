/** The names of roles. The limits are those of node/kinds/policy.c. */
import { isWellFormed } from "../../unicode.ts";

export const ROLES_MAX = 32;
const ROLE_BYTES_MAX = 63;

/** The roles that the node decides. */
export const BUILT_IN_ROLES: ReadonlySet<unknown> = new Set(["@anybody", "@user", "@self"]);

/** Returns whether an application may use this name for a role. */
export function isRoleName(name: string): boolean {
  return /^(?!@)[^\0- ,*\x7f]+$/.test(name) && Buffer.byteLength(name) <= ROLE_BYTES_MAX && isWellFormed(name);
}

/** Returns the distinct roles that a rule could list. */
export function usableRoles(roles: string | readonly string[]): string[] {
  return (typeof roles === "string" ? [roles] : [...new Set(roles)]).filter(isRoleName);
}

/** Returns the result of a roles function, with `""` for a false value. Throws a TypeError if it is invalid. */
export function checkedRoles(result: unknown): string | readonly string[] {
  if (typeof result === "string") return result;
  if (!result) return "";
  if (!Array.isArray(result) || !result.every((role) => typeof role === "string"))
    throw new TypeError("`roles` must return a string, an array of strings or a false value");
  if (result.length > ROLES_MAX && usableRoles(result).length > ROLES_MAX)
    throw new TypeError(`\`roles\` returned more than ${ROLES_MAX} roles`);
  return result;
}
