/**
 * Spares an invocation's calls a round trip to the node for each read. The node's entries stay the same during an
 * invocation, so a read may be sent early, and its result may be used twice.
 *
 * The first call that reads in a method is the model for that method's later calls. If its key is its request, or a member
 * of it, their keys are read with it. Otherwise its result is kept for them. A wrong guess only wastes a read.
 */
import { read, write } from "../../values.ts";
import { decodePage, type ErrandCall, type Page } from "../protocol/messages.ts";
import type { CollectionField } from "./field.ts";

const MODEL_READS_MAX = 4; // of one call; a method that reads in a loop is no model

/** The first call that has read in a method. */
interface Model {
  readonly call: ErrandCall;
  readonly followers: readonly ErrandCall[];
  reads: number;
}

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

export class Lookahead {
  readonly #calls: readonly ErrandCall[];
  readonly #ask: (query: string) => Promise<unknown>;
  readonly #models = new Map<string, Model>();
  readonly #early = new Map<string, Promise<Page>>(); // each is used once
  readonly #kept = new Map<string, () => Page>();

  /** `ask` sends the JSON of a `read` request, from the name on. */
  constructor(calls: readonly ErrandCall[], ask: (query: string) => Promise<unknown>) {
    this.#calls = calls;
    this.#ask = ask;
  }

  /** Returns the node's reply to a read. `query` has the arguments that follow the name. */
  fetch(call: ErrandCall, field: CollectionField, query: unknown[]): Page | Promise<Page> {
    const text = textOf(field, query);
    const copy = this.#kept.get(text);
    if (copy !== undefined) return copy();
    const page = this.#early.get(text) ?? this.#ask(text).then(decodePage);
    this.#early.delete(text);
    const followers = this.#followersOf(call);
    if (followers.length === 0) return page;
    const find = query.length === 1 ? finderOf(call.request, query[0]) : undefined;
    if (find === undefined) return page.then((page) => this.#keep(text, page));
    const keys = followers.map(({ request }) => find(request));
    for (const key of keys) if (key !== query[0] && isKey(field, key)) this.#askEarly(textOf(field, [key]));
    return keys.includes(query[0]) ? page.then((page) => this.#keep(text, page)) : page;
  }

  /** Counts a read, and returns the calls for which it is the model. */
  #followersOf(call: ErrandCall): readonly ErrandCall[] {
    if (this.#calls.length === 1 || call.type !== "call") return [];
    let model = this.#models.get(call.name);
    if (model === undefined) {
      const later = this.#calls.slice(this.#calls.indexOf(call) + 1);
      model = { call, followers: later.filter(({ type, name }) => type === "call" && name === call.name), reads: 0 };
      this.#models.set(call.name, model);
    }
    return model.call === call && model.reads++ < MODEL_READS_MAX ? model.followers : [];
  }

  #askEarly(text: string): void {
    if (this.#early.has(text) || this.#kept.has(text)) return;
    const page = this.#ask(text).then(decodePage);
    this.#early.set(text, page);
    page.catch(() => this.#early.delete(text)); // the call that needs the entry tries again
  }

  #keep(text: string, page: Page): Page {
    try {
      this.#kept.set(text, copierOf(page));
    } catch {
      // This SDK cannot write a value that other code has written, so each call reads it.
    }
    return page;
  }
}
