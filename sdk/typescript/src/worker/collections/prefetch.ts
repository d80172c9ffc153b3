/**
 * Spares an invocation's calls a round trip to the node for each read. The node's entries stay the same during an
 * invocation, so a read may be sent early, and its result may be used twice.
 *
 * The first call that reads in a method shows what that method's later calls will read. If its key is its request, or a
 * member of it, their keys are read with it. Otherwise its result is kept for them. A wrong guess only wastes a read.
 *
 * The reads of a policy's `roles` are all kept. If a key is the caller's name, the later callers' names are read with it.
 */
import { read, write } from "../../values.ts";
import { decodePage, type InvocationCall, type Page } from "../protocol/messages.ts";
import type { Surroundings } from "../surroundings.ts";
import type { Turn } from "../turn.ts";
import type { CollectionField } from "./field.ts";

const FIRST_READS_MAX = 4; // of the first call's reads, only these are repeated for later calls
const EARLY_MAX = 128; // unused early reads of all invocations; each can bring a value of 1 MiB

/** The first call that has read in a method. */
interface First {
  readonly call: InvocationCall;
  readonly followers: readonly InvocationCall[];
  reads: number;
}

/** A result that several calls read. */
interface Kept {
  readonly copy: () => Page;
  /** The last call that got it. If that call reads again, it must wait, or its loop would block the worker. */
  user: InvocationCall;
}

const earlyCounts = new WeakMap<Surroundings, number>();

function textOf(field: CollectionField, query: unknown[]): string {
  return `${field.storedJson},${JSON.stringify(query).slice(1, -1)}`;
}

/** Returns a function that finds the key in another request, if this request has it. */
function finderOf(request: any, key: unknown): ((request: any) => unknown) | undefined {
  if (request === key) return (other) => other;
  if (typeof request !== "object" || request === null) return undefined;
  const name = Object.keys(request).find((name) => request[name] === key);
  return name === undefined ? undefined : (other) => other?.[name];
}

function isKey(field: CollectionField, key: unknown): boolean {
  try {
    field.key(key);
    return typeof key === "string" || (Number.isSafeInteger(key) && Number(key) > 0);
  } catch {
    return false;
  }
}

/** Returns a function that makes copies of the page, since a method may change what it has read. */
function copierOf({ rows, truncated }: Page): () => Page {
  const texts = rows.map(({ value }) => (typeof value === "object" ? write(value, "an entry") : undefined));
  return () => ({
    rows: rows.map((row, i) => (texts[i] === undefined ? row : { ...row, value: read(texts[i]) })),
    truncated,
  });
}

export class Prefetch {
  readonly #turn: Turn;
  readonly #around: Surroundings;
  readonly #calls: readonly InvocationCall[];
  readonly #firsts = new Map<string, First>();
  readonly #early = new Map<string, Promise<Page>>(); // each is used once
  readonly #kept = new Map<string, Kept>();
  #readByName: Set<CollectionField> | undefined; // the tables in which all callers' names were read early

  constructor(turn: Turn, around: Surroundings, calls: readonly InvocationCall[]) {
    this.#turn = turn;
    this.#around = around;
    this.#calls = calls;
  }

  /** Returns the node's reply to a read. `query` has the arguments that follow the name. */
  fetch(field: CollectionField, query: unknown[]): Page | Promise<Page> {
    const { call } = this.#turn;
    const text = textOf(field, query);
    const kept = this.#kept.get(text);
    if (kept !== undefined && kept.user !== call) {
      kept.user = call;
      return kept.copy();
    }
    const page = this.#takeEarly(text) ?? this.#ask(text);
    if (this.#turn.isInRoles) {
      if (call === this.#calls.at(-1)) return page;
      if (query.length === 1 && query[0] === call.caller?.name) this.#askForLaterCallers(field, call);
      return page.then((page) => this.#keep(text, page, call));
    }
    const followers = this.#followersOf(call);
    if (followers.length === 0) return page;
    const find = query.length === 1 ? finderOf(call.request, query[0]) : undefined;
    const keys = find === undefined ? query.slice(0, 1) : followers.map(({ request }) => find(request));
    for (const key of keys) if (key !== query[0] && isKey(field, key)) this.#askEarly(textOf(field, [key]));
    return keys.includes(query[0]) ? page.then((page) => this.#keep(text, page, call)) : page;
  }

  /** Abandons the early reads, because the invocation has ended. */
  close(): void {
    for (const text of this.#early.keys()) void this.#takeEarly(text);
  }

  #ask(text: string): Promise<Page> {
    return this.#around.read(this.#turn, text).then(decodePage);
  }

  /** Counts a read, and returns the calls that are expected to read likewise. */
  #followersOf(call: InvocationCall): readonly InvocationCall[] {
    if (this.#calls.length === 1 || call.type !== "call") return [];
    let first = this.#firsts.get(call.name);
    if (first === undefined) {
      const later = this.#calls.slice(this.#calls.indexOf(call) + 1);
      first = { call, followers: later.filter(({ type, name }) => type === "call" && name === call.name), reads: 0 };
      this.#firsts.set(call.name, first);
    }
    return first.call === call && first.reads++ < FIRST_READS_MAX ? first.followers : [];
  }

  #askForLaterCallers(field: CollectionField, call: InvocationCall): void {
    if ((this.#readByName ??= new Set()).has(field)) return;
    this.#readByName.add(field);
    for (const { extra, caller } of this.#calls.slice(this.#calls.indexOf(call) + 1)) {
      const name = caller?.name;
      if (extra.access !== undefined && name !== call.caller?.name && isKey(field, name))
        this.#askEarly(textOf(field, [name]));
    }
  }

  #askEarly(text: string): void {
    const count = earlyCounts.get(this.#around) ?? 0;
    if (count === EARLY_MAX || this.#early.has(text) || this.#kept.has(text)) return;
    const page = this.#ask(text);
    earlyCounts.set(this.#around, count + 1);
    this.#early.set(text, page);
    page.catch(() => void this.#takeEarly(text)); // the call that needs the entry tries again
  }

  #takeEarly(text: string): Promise<Page> | undefined {
    const page = this.#early.get(text);
    if (this.#early.delete(text)) earlyCounts.set(this.#around, earlyCounts.get(this.#around)! - 1);
    return page;
  }

  #keep(text: string, page: Page, user: InvocationCall): Page {
    try {
      this.#kept.set(text, { copy: copierOf(page), user });
    } catch {
      // A value from another language may not be serializable here, so each call reads it.
    }
    return page;
  }
}
