/** Other entities as authors see them: objects with the methods of their class. */
import { BadValue } from "../badvalue.ts";
import { Handle, isElementTest, isMethodName, newHandle } from "../handle.ts";
import { NAME, snake } from "../names.ts";
import { unwrap } from "../opaque.ts";
import { checkOptions, checkOptionsIfObject } from "../options/check.ts";
import { ASK, HANDLE_CALL } from "../options/entities.ts";
import { issuesText, validateRequest } from "../schemas.ts";
import type { KindClass } from "../types.ts";
import { write } from "../values.ts";
import { isTooLarge, wholeMs } from "./frames.ts";
import { Kind, type Method } from "./kind.ts";
import { kindOf } from "./kinds.ts";

const ID_BYTES_MAX = 255;
export const ASK_TIMEOUT = 5000;

/** A method of another entity. */
type Called = Pick<Method, "outside" | "title" | "terms">;

/** Does what a call is to do, with the kind and id as JSON. */
type Leave = (to: string, method: Called, request: unknown) => unknown;

/** Stands for an entity. Its prototype has the kind's methods. */
class StandIn extends Handle {
  readonly #to: string;
  readonly #leave: Leave;

  constructor(entity: string, to: string, leave: Leave) {
    super(entity);
    this.#to = to;
    this.#leave = leave;
  }

  static send(self: StandIn, method: Called, request: unknown): unknown {
    const own = #to in (self as object) ? self : unwrap(self);
    return own.#leave(own.#to, method, request);
  }
}

const made = new WeakMap<Kind, typeof StandIn>();

/** Returns what stands for an entity: each call of a method becomes a request, and leaves. */
export function standIn(of: KindClass | Kind | string, id: string, leave: Leave): object {
  if (typeof id !== "string" || id === "" || (id.length > ID_BYTES_MAX / 3 && Buffer.byteLength(id) > ID_BYTES_MAX)) {
    const text = `an id must be a string of 1 to ${ID_BYTES_MAX} bytes, not ${JSON.stringify(id)}`;
    throw typeof id === "string" ? new BadValue(text) : new TypeError(text);
  }
  if (typeof of === "string") return standInByName(of, id, leave);
  const kind = of instanceof Kind ? of : kindOf(of);
  let cls = made.get(kind);
  if (cls === undefined) {
    cls = standInsOf(kind);
    made.set(kind, cls);
  }
  return new cls(`${kind.name}/${id}`, `"${kind.name}",${write(id, "an id")}`, leave);
}

/** Returns the handle of `ask`. Its methods pass the entity and the request to `ask` as JSON. */
export function askStandIn(
  of: KindClass | string,
  id: string,
  options: { timeout?: number } | undefined,
  ask: (to: string, method: string, request: string, timeout: number) => Promise<unknown>,
): object {
  checkOptions(ASK, options);
  const timeout = wholeMs(options?.timeout ?? ASK_TIMEOUT, "timeout");
  return standIn(of, id, (to, method, given) => {
    const request = requestOf(method, given);
    if (isTooLarge(request))
      throw new BadValue(
        `the request to ${method.outside} is ${request.length >> 20} MiB; the limit is 15 MiB`,
        "RESOURCE_EXHAUSTED",
      );
    return ask(to, method.outside, request, timeout);
  });
}

/** Makes the class of what stands for entities of a kind. */
function standInsOf(kind: Kind): typeof StandIn {
  class Others extends StandIn {}
  for (const method of kind.methods.values()) {
    const call = function (this: StandIn, request?: unknown, options?: unknown) {
      checkOptionsIfObject(HANDLE_CALL, options);
      return !isElementTest(method.name, [request]) && StandIn.send(this, method, request);
    };
    Object.defineProperty(Others.prototype, method.name, { value: call });
  }
  return Others;
}

/** Returns what stands for an entity of a kind of which no class is here: it has all methods that one may call. */
function standInByName(kind: string, id: string, leave: Leave): object {
  const to = `${write(kind, "a kind")},${write(id, "an id")}`;
  return newHandle(`${kind}/${id}`, isMethodName, (name, request?: unknown, options?: unknown) => {
    checkOptionsIfObject(HANDLE_CALL, options);
    const method = { outside: snake(name), title: `${kind}.${name}`, terms: {} };
    if (!NAME.test(method.outside)) throw new TypeError(`${method.title}: invalid method name`);
    return leave(to, method, request);
  });
}

/** Returns a request as JSON. It is checked where it is made, so that a fault names the line of whoever is wrong. */
export function requestOf(method: Called, request: unknown): string {
  const checked = method.terms.request && validateRequest(method.terms.request, request);
  if (checked !== undefined && "issues" in checked && checked.issues !== undefined) {
    throw new TypeError(`${method.title}: ${issuesText(checked.issues)}`);
  }
  return write(request, `the request of ${method.title}`);
}
