/** Handles: objects that stand for an entity, and whose methods make calls. */
import { Opaque } from "./opaque.ts";

/** The base of all handles. Every name that it defines is lost to methods of entities, so it adds none. */
export class Handle extends Opaque {
  /** `entity` is `kind/id`. */
  constructor(entity: string) {
    super(`Handle(${entity})`);
  }
}

/** Matches the markers that libraries look for, such as `__v_raw`, `$$typeof` and `@@iterator`. No method starts so. */
const MARKER = /^(_|\$\$|@@)/;

/** Names that other code looks up on any object, and then calls or takes as proof of the object's type. */
const PROBES = new Set([
  "then", // await
  "asymmetricMatch", // Jest, Vitest and Jasmine
  "jasmineToString",
]);

/**
 * Returns whether a handle without a class takes a name for a method. A method with one of the other names is called by
 * another spelling of the same name in the cluster: `to_json` for `toJSON`, `Then` for `then`.
 */
export function isMethodName(name: string): boolean {
  return !(name in Handle.prototype || PROBES.has(name) || MARKER.test(name));
}

/** Returns whether a call is the one by which the printers of Jest and Vitest look for custom DOM elements. */
export function isElementTest(name: string, args: unknown[]): boolean {
  return name === "hasAttribute" && args[0] === "is";
}

/** Returns a handle whose methods are the names that `isMethod` accepts. Calling one passes its name to `call`. */
export function newHandle(
  entity: string,
  isMethod: (name: string) => boolean,
  call: (method: string, ...args: any[]) => unknown,
): object {
  return new Proxy(new Handle(entity), {
    get: (target, name): unknown =>
      typeof name === "string" && isMethod(name)
        ? (...args: unknown[]) => !isElementTest(name, args) && call(name, ...args)
        : Reflect.get(target, name),
  });
}
