/** Collects the calls of a transaction for the Node.js client, the browser client and the test world. */
import { invalidArgument } from "./errors.ts";
import { isMethodName, newHandle } from "./handle.ts";
import { kindName, snake } from "./names.ts";
import { checkOptionsIfObject } from "./options/check.ts";
import { TRANSACTION_CALL } from "./options/clients.ts";
import type { KindClass, Transaction, TransactionCall } from "./types.ts";
import { write } from "./values.ts";

export const ENTITIES_MAX = 16;

/** A call of a transaction, with the names that the cluster uses. */
export interface Part {
  /** `kind/id`. */
  readonly entity: string;
  readonly method: string;
  /** The request as JSON, or "" if there is none. */
  readonly body: string;
}

const USAGE = 'troupe.transaction((t) => [t("wallet", "ann").take(…), …])';

/** Runs an application's function, and returns the calls that it lists. Throws if they cannot be a transaction. */
export function partsOfTransaction(build: (t: Transaction<any>) => readonly TransactionCall[]): [Part, ...Part[]] {
  const made = new Set<unknown>();
  const call = (entity: string, method: string, request?: unknown, options?: unknown): Part => {
    checkOptionsIfObject(TRANSACTION_CALL, options);
    const part = { entity, method: snake(method), body: request === undefined ? "" : write(request, "the request") };
    made.add(part);
    return part;
  };
  const get = (kind: KindClass | string, id: string): object => {
    const entity = `${typeof kind === "string" ? snake(kind) : kindName(kind)}/${id}`;
    const isMethod = typeof kind === "string" ? isMethodName : (name: string) => Object.hasOwn(kind.calls, name);
    return newHandle(entity, isMethod, (method, ...args: [unknown?, unknown?]) => call(entity, method, ...args));
  };
  const t: unknown = Object.assign(get, { call, state: (entity: string) => call(entity, "$get") });
  const listed: unknown = typeof build === "function" ? build(t as Transaction<any>) : undefined;
  if (!Array.isArray(listed) || !listed.every((part) => made.has(part)))
    throw new TypeError(`expected a synchronous function that returns an array of calls made with \`t\`: ${USAGE}`);
  const parts = listed as Part[];
  for (const part of made as Set<Part>) {
    if (!parts.includes(part))
      throw new TypeError(`the call ${part.entity} ${part.method} is missing from the array that the function returns`);
  }
  checkEntities(parts);
  return parts as [Part, ...Part[]];
}

function checkEntities(parts: readonly Part[]): void {
  if (parts.length < 1 || parts.length > ENTITIES_MAX)
    throw invalidArgument(`a transaction must have 1 to ${ENTITIES_MAX} calls, not ${parts.length}`);
  const repeated = parts.find(({ entity }, i) => parts.findIndex((part) => part.entity === entity) < i);
  if (repeated) throw invalidArgument(`${repeated.entity} is called twice; an entity can take part only once`);
}
