/** A kind's policy, validated against its class. */
import { kindName, NAME } from "../../names.ts";
import { checkOptions } from "../../options/check.ts";
import { POLICY, QUERY_RULE } from "../../options/entities.ts";
import type { KindClass } from "../../types.ts";
import { isWellFormed } from "../../unicode.ts";
import type { Caller } from "../caller.ts";
import type { Entity } from "../entity.ts";
import type { Kind, Method } from "../kind.ts";
import type { PolicyOptions, RolesOf } from "./api.ts";
import { BUILT_IN_ROLES, isRoleName, ROLES_MAX } from "./roles.ts";
import { Dropped, type RolesRun, switchRun, watchPromises } from "./run.ts";

const ID_BYTES_MAX = 255;
const SHOWN_MAX = 80;

export class Rules {
  /** Runs the roles function for a caller, and leaves the given run as the current one. */
  readonly roles: Method;
  /** Whether the policy has a roles function. */
  readonly hasFunction: boolean;
  /** How often roles were computed. */
  runs = 0;
  /** Whether the roles function was seen to change a state. */
  hasChangedState = false;
  /** The runs that have dropped a promise. */
  readonly dropped = new Dropped();
  readonly #calls = new Map<string, readonly string[]>(); // by the method's external name
  readonly #queries = new Map<string, QueryRule>(); // by the index's static field
  readonly #view: readonly string[];
  readonly #output: readonly string[];
  readonly #parent: Parent | undefined;
  #hasWarned = false;

  /** Throws a TypeError if the policy is invalid. */
  constructor(kind: Kind, options: PolicyOptions) {
    checkOptions(POLICY, options);
    const { roles = () => undefined, parent, calls = {}, view, output, queries = {} } = options;
    if (typeof roles !== "function") throw new TypeError("`roles` must be a function");
    if (typeof calls !== "object" || calls === null || Symbol.iterator in calls)
      throw new TypeError('`calls` must be an object, such as { cancel: "owner" }');
    for (const [name, rule] of Object.entries(calls)) this.#calls.set(externalName(kind, name), ruleOf(name, rule));
    if (typeof queries !== "object" || queries === null || Symbol.iterator in queries)
      throw new TypeError('`queries` must be an object, such as { mine: "@self" }');
    for (const [name, rule] of Object.entries(queries)) this.#queries.set(name, queryRuleOf(kind, name, rule));
    this.#view = ruleOf("view", view);
    this.#output = ruleOf("output", output);
    if (new Set([...this.#calls.values(), this.#view, this.#output].flat().filter(isRoleName)).size > ROLES_MAX)
      throw new TypeError(`a policy can have ${ROLES_MAX} roles at most`);
    this.#parent = parent === undefined ? undefined : parentOf(kind, parent);
    this.hasFunction = options.roles !== undefined;
    this.roles = {
      ...kind.builtIn("roles", "read"),
      isAsync: roles.constructor.name === "AsyncFunction",
      run(caller: Caller, run: RolesRun) {
        watchPromises();
        switchRun(run);
        return roles(this, caller);
      },
    };
  }

  /** Returns whether a method's rule lists one of a caller's own roles. */
  allows(method: string, roles: string | readonly string[]): boolean {
    if (typeof roles !== "string") return this.#allowsAny(method, roles);
    return this.#calls.get(method)?.includes(roles) === true && roles[0] !== "@";
  }

  #allowsAny(method: string, roles: readonly string[]): boolean {
    return roles.some((role) => this.allows(method, role)); // a closure in `allows` would allocate at each call
  }

  /** Warns, once for the kind, if the roles function has returned a string that no rule could list. */
  warnOfInvalid(roles: string | readonly string[]): void {
    if (this.#hasWarned || roles.length === 0) return;
    const invalid = (typeof roles === "string" ? [roles] : roles).find((role) => role !== "" && !isRoleName(role));
    if (invalid === undefined) return;
    this.#hasWarned = true;
    console.warn(
      `troupe: ${this.roles.title} returned ${JSON.stringify(invalid.slice(0, SHOWN_MAX))}, which is ignored: ` +
        "a role must have 1 to 63 bytes, without spaces, commas, `*` or a leading `@`",
    );
  }

  /** The parent's kind, as the policy gives it. */
  get parentKind(): string | KindClass | undefined {
    return this.#parent?.kind;
  }

  /** Returns the ID of an entity's parent, or `""` if the field holds no valid ID. */
  parentId(entity: Entity): string {
    const id: unknown = this.#parent && Reflect.get(entity, this.#parent.field);
    if (!id) return "";
    if (typeof id === "number" || typeof id === "bigint") return String(id);
    const isValid = typeof id === "string" && id.length <= ID_BYTES_MAX && !id.includes("\0") && isWellFormed(id);
    return isValid ? id : "";
  }

  /** Returns the policy as `hello` has it. A parent class has its final name only once all files are loaded. */
  describe(): object {
    return {
      calls: Object.fromEntries([...this.#calls].map(([method, rule]) => [method, rule.join(" ")])),
      view: this.#view.join(" "),
      output: this.#output.join(" "),
      parent: nameOf(this.#parent?.kind),
    };
  }

  /** Returns the members that the policy adds to an index in `hello`. */
  describeQuery(index: string): object {
    const rule = this.#queries.get(index);
    return rule?.roles.length ? { roles: rule.roles.join(" "), roles_of: nameOf(rule.of) } : {};
  }

  /** The kinds that give roles for queries. */
  get queryKinds(): (string | KindClass)[] {
    return [...new Set([...this.#queries.values()].flatMap(({ of }) => of ?? []))];
  }
}

function nameOf(kind: string | KindClass | undefined): string | undefined {
  return kind === undefined || typeof kind === "string" ? kind : kindName(kind);
}

function isKind(kind: unknown): kind is string | KindClass {
  return typeof kind === "string" ? NAME.test(kind) : typeof kind === "function" && "calls" in kind;
}

interface QueryRule {
  readonly roles: readonly string[];
  readonly of?: string | KindClass;
}

function queryRuleOf({ indexes, cls }: Kind, name: string, given: unknown): QueryRule {
  const index = indexes?.find((each) => each.name === name);
  if (index === undefined) throw new TypeError(`\`queries\` names ${name}, which is not an index of ${cls.name}`);
  const isRolesOf = typeof given === "object" && given !== null && !Array.isArray(given);
  const rule = isRolesOf ? rolesOf(name, given as RolesOf) : { roles: ruleOf(name, given) };
  const own = rule.roles.find(isRoleName);
  if (own !== undefined && !isRolesOf)
    throw new TypeError(`the rule for ${name} needs the kind that gives its roles: { of: Org, roles: "${own}" }`);
  if (index.by === undefined && (isRolesOf || rule.roles.includes("@self")))
    throw new TypeError(`the rule for ${name} depends on the query's \`eq\`, but the index has no \`by\``);
  return rule;
}

function rolesOf(name: string, given: RolesOf): QueryRule {
  checkOptions(QUERY_RULE, given);
  if (!isKind(given.of) || given.roles === undefined)
    throw new TypeError(`the rule for ${name} must have a kind and roles, such as { of: Org, roles: "owner" }`);
  return { of: given.of, roles: ruleOf(name, given.roles) };
}

interface Parent {
  readonly kind: string | KindClass;
  readonly field: string;
}

function parentOf({ fields, cls }: Kind, given: unknown): Parent {
  const [kind, field] = Array.isArray(given) && given.length === 2 ? (given as unknown[]) : [];
  if (!isKind(kind) || typeof field !== "string")
    throw new TypeError('`parent` must be a kind and a field, such as [Org, "orgId"] or ["org", "orgId"]');
  if (!fields.has(field)) throw new TypeError(`\`parent\` names ${field}, which is not a field of ${cls.name}'s state`);
  const initial = fields.initial[fields.renames.stored.get(field) ?? field] ?? "";
  if (!["string", "number", "bigint"].includes(typeof initial))
    throw new TypeError(`\`parent\` names ${field}, which must hold a string or a number`);
  return { kind, field };
}

function externalName(kind: Kind, name: string): string {
  const method = [...kind.methods.values()].find((each) => each.name === name);
  if (method === undefined) throw new TypeError(`${name} has a rule, but is not a method in \`static calls\``);
  if (method.terms.internal) throw new TypeError(`${name} has a rule, but is internal, so no client can call it`);
  return method.outside;
}

function ruleOf(name: string, given: unknown = []): string[] {
  return [given].flat().map((role) => {
    if (typeof role !== "string") throw new TypeError(`the rule for ${name} must be a role or an array of roles`);
    if (BUILT_IN_ROLES.has(role) || isRoleName(role)) return role;
    const expected = role.startsWith("@")
      ? "the built-in roles are @anybody, @user and @self"
      : "a role must have 1 to 63 bytes, without spaces, commas or `*`";
    throw new TypeError(`the rule for ${name} has the role ${JSON.stringify(role)}, but ${expected}`);
  });
}
