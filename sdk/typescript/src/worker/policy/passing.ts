/**
 * Computes the caller's own roles before a handler of a possible parent runs. They go with its `ask` and `also` calls,
 * because the entity cannot answer for them while it waits: docs/reference/worker-protocol.md#policies.
 */
import type { Entity } from "../entity.ts";
import type { Turn } from "../turn.ts";
import { admitByParent, Denied, type RolesCheck } from "./check.ts";

/** The reply to a `roles` call for one caller. The roles are `null` if the function has failed. */
type Listed = [parent: string, roles: string[] | null];

/**
 * Sets `turn.passedRoles`. Throws Denied if the call needs a role that its caller lacks. Returns a promise only if the
 * roles function does.
 */
export function passRoles(turn: Turn, entity: Entity, check: RolesCheck): Promise<void> | void {
  const { method } = turn;
  try {
    const listed = check.list([turn.call.caller!]) as Listed | Promise<Listed>;
    return Array.isArray(listed) ? take(turn, entity, listed) : listed.then((listed) => take(turn, entity, listed));
  } finally {
    turn.method = method;
  }
}

function take(turn: Turn, entity: Entity, [parent, roles]: Listed): void {
  const rules = turn.kind.policy!;
  if (turn.call.extra.access !== undefined) {
    if (roles === null) throw new Denied();
    if (!rules.allows(turn.call.name, roles)) admitByParent(rules, entity, turn.call);
  } else if (roles === null && rules.hasChangedState) {
    throw new TypeError(`${turn.title} has not run, because \`roles\` changes the entity's fields`);
  }
  turn.passedRoles = JSON.stringify(roles === null ? ["", []] : [parent, roles]);
}
