/** The caller of an entity. */
import type { CallerFrame, CallFrame } from "./frames.ts";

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

/** Returns the caller of one of an errand's calls. */
export function callerIn(call: CallFrame, calls: readonly CallFrame[]): Caller {
  return callerOf(callerFrameIn(call, calls));
}

/** Returns a call's caller as the node has sent it, following a reference to an earlier call. */
export function callerFrameIn(call: CallFrame, calls: readonly CallFrame[]): CallFrame[6] {
  return typeof call[6] === "number" ? calls[call[6]]?.[6] : call[6];
}

/** Converts a caller of the worker protocol. Anything else is an anonymous caller. */
export function callerOf(told: CallerFrame | number | undefined): Caller {
  if (typeof told !== "object") return { name: "", proof: "none", claims: {}, through: "", onBehalf: false };
  return {
    name: told.name,
    proof: told.proof as Proof,
    claims: told.claims === undefined ? {} : structuredClone(told.claims), // other calls share them
    through: told.through ?? "",
    onBehalf: told.on_behalf ?? false,
  };
}
