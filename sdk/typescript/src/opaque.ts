/**
 * The base of the objects that applications hold: clients, handles, watches and worlds.
 *
 * Loggers, test runners and UI frameworks print, copy and wrap such objects. An opaque object shows them a label and
 * nothing else, and its methods also work through a `Proxy`, which has none of its target's `#private` members.
 */
const SELF = Symbol("self");
const INSPECT: unique symbol = Symbol.for("nodejs.util.inspect.custom");

/** An object that is printed, serialized and compared as its label. */
export abstract class Opaque {
  // An ordinary property, because matchers compare only those, and print copies that have no `#private` members.
  private readonly _troupe: string;

  /** `label` appears in logs, so it must not contain a secret. */
  constructor(label: string) {
    this._troupe = label;
    // Configurable, or reading it would throw through a proxy that wraps what it returns.
    Object.defineProperty(this, SELF, { value: this, configurable: true });
  }

  /** Returns a short description, such as `Handle(venue/opera)`. */
  toString(): string {
    return this._troupe;
  }

  /** Returns the same description as `toString`. */
  toJSON(): string {
    return this.toString();
  }

  /** @hidden */
  protected [INSPECT](): string {
    return this.toString();
  }
}

/** Returns the opaque object behind any number of proxies. Returns other values unchanged. */
export function unwrap<T>(value: T): T {
  // The descriptor bypasses the `get` trap, which may return another proxy, as Vue's does.
  return (Object.getOwnPropertyDescriptor(value ?? {}, SELF)?.value as T | undefined) ?? value;
}

/** Makes the methods and accessors of an opaque class run on the object itself when they are called on a proxy. */
export function allowProxies({ prototype }: { prototype: object }): void {
  for (const key of Reflect.ownKeys(prototype)) {
    if (key === "constructor") continue;
    const member = Object.getOwnPropertyDescriptor(prototype, key) as Record<string, unknown>;
    for (const [part, original] of Object.entries(member)) {
      if (typeof original !== "function") continue;
      member[part] = function (this: unknown, ...args: unknown[]): unknown {
        return Reflect.apply(original, unwrap(this), args);
      };
    }
    Object.defineProperty(prototype, key, member);
  }
}
