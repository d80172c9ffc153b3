/**
 * Keys of calls, by which a call that is sent again takes effect once. They are UUIDs of version 7, which tell when
 * they were made: a retry that comes too late to be recognised is refused, and never executed again.
 */

/** How far the browser's clock is behind the nodes', in ms. */
let behindMs = 0;
let isTrusted = true;

/** Makes keys without a time from now on: they are refused for it, and nodes of other origins do not tell theirs. */
export function distrustClock(): void {
  isTrusted = false;
}

/** Learns the nodes' time from an answer. */
export function learnTime(headers: Headers): void {
  const date = Date.parse(headers.get("Date") ?? ""); // NaN: a node of another origin keeps it to itself
  if (Math.abs(date - Date.now() - behindMs) > 2000) behindMs = date - Date.now();
}

/** Generates an idempotency key for one operation. */
export function newKey(): string {
  const time = Math.max(0, Date.now() + behindMs)
    .toString(16)
    .padStart(12, "0");
  const bytes = crypto.getRandomValues(new Uint8Array(10));
  const random = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
  const variant = (8 + ((bytes[9] ?? 0) & 3)).toString(16);
  return [
    time.slice(0, 8),
    time.slice(8),
    `${isTrusted ? 7 : 4}${random.slice(0, 3)}`,
    variant + random.slice(3, 6),
    random.slice(6, 18),
  ].join("-");
}

/** How long ago a key was made, in ms, by the nodes' time. Below 0: it is of the future. Another's key has no age. */
export function ageOf(key: string): number {
  const made = /^([0-9a-f]{8})-([0-9a-f]{4})-7/i.exec(key);
  return made ? Date.now() + behindMs - parseInt(`${made[1]}${made[2]}`, 16) : 0;
}
