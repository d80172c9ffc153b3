/** Whom a call is for: a method of an entity, checked and written once for many calls. */
import { Refused } from "../errors.ts";
import { isWellFormed } from "../unicode.ts";
import { callHead, USER_BYTES_MAX } from "./rpc.ts";
import { xxh3 } from "./xxh3.ts";

const TARGETS_MAX = 4096;

/** A method of an entity. */
export class Target {
  /** The fields of a call that name it. */
  readonly head: Buffer;
  readonly entity: string;
  readonly method: string;
  #spot: number | undefined;

  /** Throws `Refused` if no node would take the names. */
  constructor(entity: string, method: string) {
    const slash = entity.indexOf("/");
    const kind = entity.slice(0, slash);
    if (slash < 0) refuse(`invalid entity name "${entity}": expected kind/id, such as venue/42`);
    if (!/^\$?[a-z][a-z0-9_]*$/.test(kind) || kind.length > 63)
      refuse(`"${entity}": a kind must be 1 to 63 characters from a-z, 0-9 and _, starting with a letter`);
    if (!/^\$?\w+$/.test(method)) refuse(`"${method}" is not a valid method name`);
    if (method !== "$query") checkName(entity.slice(slash + 1), "an id"); // an index and a group can be longer
    this.head = callHead(kind, entity.slice(slash + 1), method);
    this.entity = entity;
    this.method = method;
  }

  /** The place of the entity on the hash circle, in 16 bits, of which the upper ones are its partition. */
  get spot(): number {
    return (this.#spot ??= Number(xxh3(Buffer.from(this.entity.replace("/", "\0"))) >> 48n));
  }

  /** Any node can be asked, as the node itself is meant, or all of them are. */
  get isAnywhere(): boolean {
    return this.entity.startsWith("$") || this.method === "$query";
  }

  /** Returns it as messages have it. */
  toString(): string {
    return `${this.entity} ${this.method}`;
  }
}

const targets = new Map<string, Target>();

/** Returns a method of an entity. Throws `Refused` if no node would take the names. */
export function targetOf(entity: string, method: string): Target {
  const name = `${entity} ${method}`;
  let target = targets.get(name);
  if (!target) {
    if (targets.size === TARGETS_MAX) targets.clear();
    targets.set(name, (target = new Target(entity, method)));
  }
  return target;
}

/** Throws `Refused` if a text is no id or topic that a node takes. */
export function checkName(name: string, what: string): void {
  const size = Buffer.byteLength(name);
  if (size < 1 || size > 255 || /\p{Surrogate}/u.test(name))
    refuse(`${JSON.stringify(name.slice(0, 300))}: ${what} must be 1 to 255 bytes of UTF-8`);
}

/** Throws `Refused` if a value is no name of a user. An empty one would mean the client itself, with all its rights. */
export function checkUser(name: unknown): void {
  if (typeof name !== "string" || !name || Buffer.byteLength(name) > USER_BYTES_MAX || !isWellFormed(name))
    refuse(`a user name must be 1 to ${USER_BYTES_MAX} bytes of UTF-8`);
}

function refuse(text: string): never {
  throw new Refused("INVALID_ARGUMENT", text);
}
