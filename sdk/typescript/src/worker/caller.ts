/** The caller of an entity. */
import type { Identity } from "./protocol/messages.ts";

/** The method by which the caller was authenticated. */
export type Proof = "none" | "certificate" | "token" | "jwt" | "uid" | "secret" | "impersonated" | "unknown";

/** The caller's identity, as authenticated by the node. */
export interface Caller {
  /** The caller's name in the ACL, or `""` for an anonymous caller. */
  readonly name: string;
  readonly proof: Proof;
  /** The token claims allowed by `jwt-claims`, as of the time of the call. */
  readonly claims: Readonly<Record<string, unknown>>;
  /** The server that is impersonating the caller with the `impersonate` role, or `""`. */
  readonly through: string;
  /** True if an entity or reminder called on the caller's behalf; false for a direct call. */
  readonly onBehalf: boolean;
}

/** Converts a caller of the worker protocol. Without one, the caller is anonymous. */
export function callerOf(told: Identity | undefined): Caller {
  if (told === undefined) return { name: "", proof: "none", claims: {}, through: "", onBehalf: false };
  return withClaims(told, told.claims === undefined ? {} : structuredClone(told.claims)); // other calls share them
}

/** Converts a caller without the cost of copying its claims, which are frozen instead. */
export function readOnlyCallerOf(told: Identity): Caller {
  return withClaims(told, told.claims === undefined ? {} : frozen(told.claims));
}

function frozen<T>(value: T): T {
  if (typeof value !== "object" || Object.isFrozen(value) || ArrayBuffer.isView(value)) return value;
  for (const key in value) frozen(value[key]);
  return Object.freeze(value);
}

function withClaims(told: Identity, claims: Caller["claims"]): Caller {
  return {
    name: told.name,
    proof: told.proof as Proof,
    claims,
    through: told.through ?? "",
    onBehalf: told.on_behalf ?? false,
  };
}
