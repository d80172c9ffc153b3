/** Answers of nodes, whichever way they come. */
import type { Cause } from "../causes.ts";
import { receivedRefusal, type Refused } from "../errors.ts";
import type { Ack } from "../types.ts";

/** The outcome of a question that was asked once. */
export interface Answer {
  reply?: unknown;
  /** The level that was reached, if the node tells. */
  ack?: Ack | undefined;
  warning?: string | undefined;
  /** There is no reply: the node says why. */
  refused?: Refused;
  /** There is none, and no node has said why. */
  lost?: string;
  /** No answer has come in time. */
  late?: boolean;
  /** For how long the node wants to be left in peace, in ms. */
  afterMs?: number;
}

/** An error as nodes tell it (RFC 9457). */
export interface Problem extends Cause {
  /** The name of the status. */
  title?: string;
  detail?: string;
}

/** Returns the refusal that a node tells. */
export function refusalOf({ title = "UNKNOWN", detail = "the node gave no reason", ...cause }: Problem): Refused {
  return receivedRefusal(title, detail, cause);
}
