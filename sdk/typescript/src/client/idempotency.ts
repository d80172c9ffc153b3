/**
 * Request ids that are made of a caller's key, as HTTP's Idempotency-Key has them (`node/gateway/key.c`). So a call
 * with the same key is the same call, whoever repeats it and by which way.
 *
 * An entity forgets ids in time, and most keys do not tell when they were made: a repetition that comes after that is
 * executed. A UUID of version 7 does tell. It becomes an ordinary request id, and then such a repetition is refused.
 */
import { Refused } from "../errors.ts";
import type { Part } from "../transaction.ts";
import type { Span } from "./ids.ts";
import { SEQUENCE_COUNTER_BITS } from "./rpc.ts";
import { xxh3 } from "./xxh3.ts";

const KEY_BYTES_MAX = 255;
const KEYED = 0x4b45n;
const COUNTER = (1n << SEQUENCE_COUNTER_BITS) - 1n;

/**
 * Returns the id of a call of this method, in that user's name if any. Throws `Refused` if the key is none. The id of a
 * transaction also depends on the entities and methods of its `parts`.
 */
export function idOfKey(
  method: string,
  key: string,
  user = "",
  parts: readonly Part[] = [],
): { span: Span; sequence: bigint } {
  const size = Buffer.byteLength(key);
  if (size < 1 || size > KEY_BYTES_MAX)
    throw new Refused("INVALID_ARGUMENT", `a key must be 1 to ${KEY_BYTES_MAX} bytes long; use a UUID, for example`);
  const hash = parts.flatMap(namesOf).reduce(mix, xxh3(Buffer.from(`${method}\0${key}`)));
  const made = timeOf(key);
  const client = user && made !== 0n ? boundTo(user, clientOf(hash)) : clientOf(hash); // nodes bind other keys
  const sequence =
    made === 0n
      ? (BigInt(Date.now()) << SEQUENCE_COUNTER_BITS) | COUNTER
      : (made << SEQUENCE_COUNTER_BITS) | (hash >> 48n);
  // The client of a key makes no other call.
  return { span: { client, first: 0n, open: 1, keyed: made === 0n ? 0n : sequence }, sequence };
}

function namesOf({ entity, method }: Part): string[] {
  const slash = entity.indexOf("/");
  return [entity.slice(0, slash), entity.slice(slash + 1), method];
}

function mix(hash: bigint, text: string): bigint {
  return BigInt.asUintN(64, ((hash << 23n) | (hash >> 41n)) * 0x9e3779b97f4a7c15n) ^ xxh3(Buffer.from(text));
}

const clientOf = (hash: bigint) => (KEYED << 48n) | BigInt.asUintN(48, hash);

/** Makes a key the user's own, as nodes do for HTTP: nobody gets the reply to another one's call. */
function boundTo(user: string, client: bigint): bigint {
  const head = Buffer.alloc(9);
  head.writeBigUInt64LE(client);
  return clientOf(xxh3(Buffer.concat([head, Buffer.from(user)])));
}

/** Returns when a UUID of version 7 was made, in ms since 1970; 0: it is something else. */
function timeOf(key: string): bigint {
  const parts = /^([0-9a-f]{8})-([0-9a-f]{4})-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}$/i.exec(key);
  const ms = parts ? BigInt(`0x${parts[1]}${parts[2]}`) : 0n;
  return ms >> 43n === 0n ? ms : 0n;
}
