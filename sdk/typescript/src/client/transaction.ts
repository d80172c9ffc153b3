/** Encodes a transaction as one call of `$transaction` to its first entity, and decodes the replies. */
import { Refused } from "../errors.ts";
import type { Part } from "../transaction.ts";
import type { CallOptions } from "../types.ts";
import { type Call, checkSize, payloadOf, valueOf } from "./call.ts";
import { callBody, readReply, type Result } from "./rpc.ts";
import { type Target, targetOf } from "./target.ts";
import { Writer } from "./wire.ts";

const CALLS_FIELD = 3; // of a Request

/** Returns the call's target and body. Throws `Refused` if no node would accept them. */
export function encodeTransaction(parts: readonly [Part, ...Part[]]): [Target, Buffer] {
  const request = new Writer();
  for (const { entity, method, body } of parts)
    request.bytes(CALLS_FIELD, callBody(targetOf(entity, method).head, Buffer.from(body), { json: true }));
  const target = targetOf(parts[0].entity, "$transaction");
  return [target, checkSize(target, callBody(target.head, request.finish(), {}))];
}

/** Returns the replies to a transaction of `count` calls, or throws its error. */
export function repliesOf(call: Call, count: number, options: CallOptions): unknown[] {
  const payload = payloadOf(call, options);
  let results: Result[];
  try {
    results = readReply(payload, count);
  } catch (error) {
    throw new Refused("INTERNAL", `the transaction was committed, but its reply cannot be read: ${String(error)}`);
  }
  return results.map((result) => valueOf(result.payload));
}
