/** Finds the policy of a class. A policy that is misplaced would leave the kind open, so it is an error. */
import { POLICY } from "../../options/entities.ts";
import type { Kind } from "../kind.ts";
import { DEFINITION, type Policy, policyCount, type PolicyOptions } from "./api.ts";
import { BUILT_IN_ROLES } from "./roles.ts";

const ADVICE = "write `static access = policy(this, { … })`";
const USUAL_NAME = /^(?:access|policy)$/i;

/** Returns the options of the policy in the nearest class below `base` that has one. Throws a Mistake. */
export function findPolicy(kind: Kind, base: object): PolicyOptions | undefined {
  for (const [name, value] of Object.entries(kind.fields.initial)) {
    if (isPolicy(value)) throw kind.mistake(`has a policy in the instance field ${name}: ${ADVICE}`);
    checkLookalike(kind, name, value);
  }
  for (let owner: object = kind.cls; owner !== base; owner = Object.getPrototypeOf(owner) as object) {
    const found = ownPolicy(kind, owner);
    if (found === undefined) continue;
    const { options } = found[DEFINITION];
    if (!isObject(options)) throw kind.mistake(`has a policy without options: ${ADVICE}`);
    return options;
  }
  return undefined;
}

function ownPolicy(kind: Kind, owner: object): Policy | undefined {
  const members = Reflect.ownKeys(owner).map((key) => [String(key), staticValue(owner, key)] as const);
  const [found, second] = new Set(members.map(([, value]) => value).filter(isPolicy));
  if (second !== undefined) throw kind.mistake("has two policies in one class: merge them");
  if (found !== undefined && found[DEFINITION].owner !== owner)
    throw kind.mistake(`has a policy that was created for another class: ${ADVICE}`);
  if (policyCount(owner) > (found === undefined ? 0 : 1))
    throw kind.mistake(`has a policy that is not in one of its public static fields: ${ADVICE}`);
  if (found === undefined) for (const [name, value] of members) checkLookalike(kind, name, value);
  return found;
}

/** Returns the value of a static field. Runs a getter that may create a policy, so that the policy is counted. */
function staticValue(owner: object, key: string | symbol): unknown {
  const member: { value?: unknown; get?: unknown } = Object.getOwnPropertyDescriptor(owner, key)!;
  if (typeof member.get === "function" && (USUAL_NAME.test(String(key)) || /policy/i.test(String(member.get)))) {
    try {
      Reflect.get(owner, key);
    } catch {
      // The getter is unrelated, and may only work later.
    }
  }
  return member.value;
}

/** Refuses an object that is evidently a policy's options. Only warns if it may be the program's own data. */
function checkLookalike(kind: Kind, name: string, value: unknown): void {
  if (name === "calls" || !isObject(value) || Object.getPrototypeOf(value) !== Object.prototype) return;
  const { roles, calls, view, output, queries } = value;
  const methods = isObject(calls) ? calls : {};
  const rules = [view, output, ...Object.values(methods), ...(isObject(queries) ? Object.values(queries) : [])];
  const hasBuiltIn = rules.flat().some((role) => BUILT_IN_ROLES.has(role));
  if (!hasBuiltIn && !USUAL_NAME.test(name)) return;
  const hasRules =
    Object.keys(methods).some((method) => Object.hasOwn(kind.cls.calls, method)) ||
    (typeof roles === "function" && (view ?? output) !== undefined);
  if (!hasBuiltIn && !hasRules) return;
  const mistake = kind.mistake(
    `has a plain object in \`${name}\`, which protects nothing: ${ADVICE}. If it is not a policy, rename its keys`,
  );
  if (hasBuiltIn || Object.keys(value).every((key) => Object.hasOwn(POLICY.known, key))) throw mistake;
  kind.warnings.push(mistake);
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

function isPolicy(value: unknown): value is Policy {
  return isObject(value) && Object.hasOwn(value, DEFINITION);
}
