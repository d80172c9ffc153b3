/** Ack levels, as clients ask for them. */
import type { Ack, CallOptions } from "./types.ts";

/** By their numbers on the wire. */
export const ACKS: readonly Ack[] = ["memory", "replica", "durable"];

/** Returns the level that a call asks for. Throws a `TypeError` for a word that is none. */
export function ackOf({ ack = "memory", durable }: CallOptions): Ack {
  if (!ACKS.includes(ack)) throw new TypeError(`invalid ack level "${ack}": expected memory, replica or durable`);
  return durable ? "durable" : ack;
}
