/**
 * Computes callers' own roles in an entity's turn, and decides a call: docs/reference/worker-protocol.md#policies.
 *
 * The roles function gets the object on which the method will run, so the state is not copied. An assignment to a field
 * is noticed at each run. A change inside a field shows only in the JSON. That is compared at each run in strict mode,
 * and otherwise at the runs 1, 2, 4, 8 and so on, and always once a change was seen.
 */
import { Refused } from "../../errors.ts";
import { readOnlyCallerOf } from "../caller.ts";
import type { Access } from "../collections/access.ts";
import type { Entity } from "../entity.ts";
import type { State } from "../fields.ts";
import type { InvocationCall, Identity } from "../protocol/messages.ts";
import type { Surroundings } from "../surroundings.ts";
import type { Turn } from "../turn.ts";
import { checkedRoles, usableRoles } from "./roles.ts";
import type { Rules } from "./rules.ts";
import { RolesRun, switchRun } from "./run.ts";

/** A caller's own roles, or `null` if the function has failed. */
type Own = string | readonly string[] | null;

// A promise is truthy, so `members.has(name) && "member"` would admit every user.
const MISSING_AWAIT = "`roles` reads a collection: an `await` is missing";

/** Ends a call that the policy does not admit. */
export class Denied extends Error {
  /** The ID of a parent whose roles the node has yet to check, or `""`. */
  readonly parent: string;

  constructor(parent = "") {
    super("denied");
    this.parent = parent;
  }
}

/** Throws Denied unless the node has found a sufficient role in the entity's current parent. */
export function admitByParent(rules: Rules, entity: Entity, { caller, extra: { access } }: InvocationCall): void {
  if (!caller?.name) throw new Denied();
  const parent = rules.parentId(entity);
  if (parent === "" || typeof access !== "object" || access[0] !== parent) throw new Denied(parent);
  if (!access[1]) throw new Denied();
}

function givesRole(result: unknown): boolean {
  return Array.isArray(result) ? result.length > 0 : Boolean(result);
}

/** The evaluation of roles for one call. The entity is read-only until it ends. */
export class RolesCheck {
  readonly #turn: Turn;
  readonly #rules: Rules;
  readonly #entity: Entity;
  readonly #entries: Access | undefined;
  readonly #around: Surroundings;
  readonly #values: readonly unknown[];
  readonly #state: string | undefined;
  #failure: { thrown: unknown } | undefined; // the first one
  #asyncRuns: [run: RolesRun, caller: string][] | undefined;

  constructor(turn: Turn, entity: Entity, entries: Access | undefined, around: Surroundings) {
    const { policy: rules, isStrict, fields } = turn.kind;
    if (rules === undefined) throw new Denied();
    this.#turn = turn;
    this.#rules = rules;
    this.#entity = entity;
    this.#entries = entries;
    this.#around = around;
    this.#values = valuesOf(entity);
    const n = ++rules.runs;
    if (isStrict || rules.hasChangedState || (n & (n - 1)) === 0) this.#state = fields.write(entity, undefined);
    turn.isInRoles = true;
  }

  /** Throws Denied unless the current call may run. Returns a promise only if the roles function does. */
  admit(): Promise<void> | void {
    const roles = this.#rolesOf(this.#turn.call.caller);
    return isPending(roles) ? roles.then((roles) => this.#decide(roles)) : this.#decide(roles);
  }

  /** Returns the reply to a `roles` call. The callers' reads overlap. */
  list(callers: readonly Identity[]): unknown {
    this.#turn.method = this.#rules.roles;
    const all = callers.map((caller) => this.#rolesOf(caller));
    if (!all.some(isPending)) return this.#reply(all as Own[]);
    return Promise.all(all.map((roles) => Promise.resolve(roles))).then((all) => this.#reply(all));
  }

  #decide(roles: Own): void {
    if (!this.#finish() || roles === null) throw new Denied();
    if (this.#rules.allows(this.#turn.call.name, roles)) return;
    this.#rules.warnOfInvalid(roles);
    admitByParent(this.#rules, this.#entity, this.#turn.call);
  }

  #reply(all: readonly Own[]): unknown[] {
    if (!this.#finish()) return ["", ...all.map(() => null)];
    for (const roles of all) if (roles) this.#rules.warnOfInvalid(roles);
    return [this.#rules.parentId(this.#entity), ...all.map((roles) => (roles === null ? null : usableRoles(roles)))];
  }

  #rolesOf(caller: Identity | undefined): Own | Promise<Own> {
    if (!caller?.name) return null;
    if (!this.#rules.hasFunction) return "";
    const turn = this.#turn;
    const run = new RolesRun(turn.kind.isStrict || turn.call.type === "roles"); // only that call's result is cached
    try {
      this.#rules.dropped.check(caller.name);
      const reads = this.#entries?.openReads;
      const result = turn.runHandler(this.#entity, this.#rules.roles, readOnlyCallerOf(caller), run);
      switchRun(undefined);
      if (typeof result === "object" && result !== null && "then" in result)
        return this.#awaitRoles(result, run, caller.name);
      run.isOver = true;
      const hasOpenRead = this.#entries?.openReads !== reads;
      if (hasOpenRead || run.hasDropped(false)) this.#rules.dropped.add(run, givesRole(result) ? "" : caller.name);
      if (hasOpenRead) throw new TypeError(MISSING_AWAIT);
      run.check(false);
      return checkedRoles(result);
    } catch (thrown) {
      switchRun(undefined); // not in the handler, because a timeout skips its `finally`
      run.isOver = true;
      return this.#fail(thrown);
    }
  }

  async #awaitRoles(pending: unknown, run: RolesRun, caller: string): Promise<Own> {
    try {
      const result = await pending;
      (this.#asyncRuns ??= []).push([run, caller]);
      if (run.hasDropped(true)) this.#rules.dropped.add(run, caller);
      run.check(true);
      this.#rules.dropped.check(caller); // an overlapping run may have cached the promise
      return checkedRoles(result);
    } catch (thrown) {
      return this.#fail(thrown);
    } finally {
      run.isOver = true;
    }
  }

  #fail(thrown: unknown): null {
    this.#failure ??= { thrown };
    return null;
  }

  /** Ends the evaluation. Returns false if none of its results count. Throws if the call is over or a read has failed. */
  #finish(): boolean {
    const turn = this.#turn.of(this.#entity);
    const error = this.#entries?.nodeError;
    if (error !== undefined)
      throw error.status === "UNAVAILABLE" ? error : new Refused("UNAVAILABLE", "the caller's roles cannot be read");
    const misuse = this.#misuse();
    if (misuse === MISSING_AWAIT && this.#failure === undefined)
      for (const [run, caller] of this.#asyncRuns ?? []) this.#rules.dropped.add(run, caller);
    if (misuse !== undefined) this.#fail(new TypeError(misuse));
    if (this.#failure !== undefined) {
      this.#around.failed(turn, this.#failure.thrown);
      turn.observation.report(this.#failure.thrown);
      turn.noteCaught(this.#failure.thrown);
    }
    if (this.#entries?.needsReset) this.#entries.rejectReads();
    turn.isInRoles = false;
    return misuse === undefined;
  }

  #misuse(): string | undefined {
    if (this.#entries?.openReads) return MISSING_AWAIT; // perhaps before an async helper
    if (hasValues(this.#entity, this.#values) && (this.#state === undefined || this.#hasState())) return undefined;
    this.#rules.hasChangedState = true;
    return "`roles` cannot change the entity's fields";
  }

  #hasState(): boolean {
    try {
      return this.#turn.kind.fields.write(this.#entity, undefined) === this.#state;
    } catch {
      return false; // the state could be written before
    }
  }
}

function isPending(roles: Own | Promise<Own>): roles is Promise<Own> {
  return typeof roles !== "string" && roles instanceof Promise;
}

function valuesOf(entity: Entity): unknown[] {
  let n = 0;
  for (const _ in entity) n++;
  const values = new Array<unknown>(n); // `push` would allocate twice
  n = 0;
  for (const name in entity) values[n++] = (entity as unknown as State)[name];
  return values;
}

function hasValues(entity: Entity, values: readonly unknown[]): boolean {
  let i = 0;
  for (const name in entity) {
    const value = (entity as unknown as State)[name];
    if (value !== values[i] && !Object.is(value, values[i])) return false;
    i++;
  }
  return i === values.length;
}
