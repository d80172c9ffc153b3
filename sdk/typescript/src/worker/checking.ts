/**
 * Answers `troupe reload --check`: does a stored state, entry, reminder or message still fit its class? No method runs except
 * `upgrade` and `upgradeEntry`. docs/reference/worker-protocol.md describes the `check` call.
 */
import { invalidArgument, Refused } from "../errors.ts";
import { issuesText, validateRequest } from "../schemas.ts";
import { storedIssues } from "../shapes/conform.ts";
import { put, read } from "../values.ts";
import { Writes } from "./collections/writes.ts";
import type { State } from "./fields.ts";
import { typeOf } from "./judging.ts";
import type { Kind, Method } from "./kind.ts";
import { acceptPlanned } from "./planned.ts";
import { WATCHERS } from "./presence.ts";

type Finding = [problem: string, member: string, details: string];

interface Request {
  item: "state" | "entry" | "reminder" | "message";
  name: string;
  json: string;
  version: number;
}

/** Returns the built-in method that answers a `check` call. */
export function checkerOf(kind: Kind): Method {
  return {
    ...kind.builtIn("$check", "read"),
    title: `the check of ${kind.cls.name}`,
    run: (request: Request) => {
      if (request.item === "state") return [...checkState(kind, request)];
      return request.item === "entry" ? checkEntry(kind, request) : checkCall(kind, request);
    },
  };
}

async function checkCall(kind: Kind, { item, name, json }: Request): Promise<Finding[]> {
  if (name === WATCHERS) return [];
  const method = item === "reminder" ? kind.own(name) : kind.methods.get(name);
  if (method === undefined) return [[`${item}_gone`, name, ""]];
  if (json === "") return [];
  const issues = await issuesOfCall(method, read(json) ?? undefined, item === "reminder");
  return issues === undefined ? [] : [[`${item}_invalid`, name, issues]];
}

async function issuesOfCall(method: Method, request: unknown, isReminder: boolean): Promise<string | undefined> {
  if (!isReminder && method.terms.request !== undefined) {
    const { issues } = await validateRequest(method.terms.request, request);
    return issues && issuesText(issues);
  }
  try {
    await (isReminder ? acceptPlanned(method, request) : method.input?.accept(request, invalidArgument));
    return undefined;
  } catch (error) {
    if (error instanceof Refused) return error.message;
    throw error;
  }
}

function checkEntry({ fields, types }: Kind, { name, json, version }: Request): Finding[] {
  if (name === WATCHERS) return [];
  const field = fields.collections?.all.find(({ stored }) => stored === name);
  if (field === undefined) return [["collection_gone", name, ""]];
  const value = field.upgrade(read(json), version);
  const shape = types?.entries.get(field.name);
  const issues = shape === undefined ? field.issues(value) : storedIssues(shape, value);
  return issues === undefined ? [] : [["entry_invalid", name, issues]];
}

/** Returns the state in a `check` request, after its upgrade. */
export function stateToCheck(kind: Kind, { json, version }: Request): State | null {
  const state = read(json) as State | null;
  if (state !== null) Reflect.deleteProperty(state, WATCHERS);
  if (version >= kind.cls.version) return state;
  return read(kind.upgrade(state, version, new Writes(new Map(), () => {}))) as State;
}

function* checkState(kind: Kind, request: Request): Generator<Finding> {
  const { fields, stateSchema } = kind;
  let state = stateToCheck(kind, request);
  state = fields.collections?.loadable(state) ?? state;
  const known = { ...fields.initial };
  for (const [name, value] of Object.entries((state ??= {}))) {
    const field = fields.renames.fieldOf(name, state);
    if (field === undefined) yield* unread(name, value, fields.renames.stored.get(name));
    else put(known, fields.renames.stored.get(field) ?? field, value);
  }
  for (const [name, value] of Object.entries(known)) {
    const shape =
      stateSchema === undefined ? kind.types?.fields.get(fields.renames.fieldOf(name, known) ?? name) : undefined;
    const issues = shape && value !== fields.initial[name] ? storedIssues(shape, value) : undefined;
    if (issues !== undefined) yield ["type_changed", name, issues];
    yield* compare(name, value, fields.initial[name], stateSchema === undefined && shape === undefined);
  }
  const checked = stateSchema?.["~standard"].validate(known);
  if (checked instanceof Promise) throw new TypeError("`stateSchema` must be synchronous");
  if (checked?.issues !== undefined) yield ["type_changed", "", issuesText(checked.issues)];
}

/** Compares a stored value with the field's default, which stands for its type. */
function* compare(path: string, stored: unknown, initial: unknown, checksTypes: boolean): Generator<Finding> {
  if (stored === null || stored === undefined || initial === null || initial === undefined) return;
  const [found, wanted] = [typeOf(stored), typeOf(initial)];
  if (found !== wanted && checksTypes) yield ["type_changed", path, `found ${found}, but the default is ${wanted}`];
  if (found !== "an object" || wanted !== "an object") return;
  // An object with all of the default's members and some more is probably a dictionary.
  const lacksMembers = Object.keys(initial).some((name) => !Object.hasOwn(stored, name));
  for (const [name, value] of Object.entries(stored)) {
    if (Object.hasOwn(initial, name)) yield* compare(`${path}.${name}`, value, (initial as State)[name], checksTypes);
    else if (lacksMembers) yield* unread(`${path}.${name}`, value);
  }
}

/** Reports a value that no field gets. `oldName` is the member that is read instead. */
function* unread(path: string, stored: unknown, oldName?: string): Generator<Finding> {
  if (stored === null || stored === undefined) return;
  const problem = oldName === undefined ? "field_gone" : "field_shadowed";
  yield [isEmpty(stored) ? `empty_${problem}` : problem, path, oldName ?? ""];
}

/** Returns whether a value is falsy, or has no items or members. */
export function isEmpty(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return !value;
  if (value instanceof Map || value instanceof Set) return value.size === 0;
  if (Array.isArray(value) || value instanceof Uint8Array) return value.length === 0;
  const prototype: unknown = Object.getPrototypeOf(value); // an instance, such as a Date, can hide its members
  return (prototype === null || prototype === Object.prototype) && Object.keys(value).length === 0;
}
