/**
 * The objects that `table()` and `log()` return. A field initializer knows neither its name nor its entity, so a handle is
 * bound after the constructor has run. In an entity that a test creates with `new`, it binds itself to entries in memory.
 */
import { checkOptionsIfObject } from "../../options/check.ts";
import { WRITE } from "../../options/entities.ts";
import type { StandardSchema } from "../../schemas.ts";
import { COLLECTION } from "../../values.ts";
import { switchRun, tieToRun } from "../policy/run.ts";
import type { Page, Row } from "../protocol/messages.ts";
import { CollectionField } from "./field.ts";
import { readKey, readRange, type Source } from "./reads.ts";
import { Writes } from "./writes.ts";

export type Use = "read" | "write" | "next";

/** The place of an entity's entries. */
export interface Host {
  readonly writes: Writes;
  /** The request of the method that runs, if it is known. */
  readonly request?: unknown;
  /** Throws if the entity may not use its collection in this way now. */
  allow(entity: object, field: CollectionField, use: Use): void;
  /** Reads from the node. */
  fetch(entity: object, field: CollectionField, query: unknown[]): Page | Promise<Page>;
  /** Notes the values of rows, which the entity's method is about to get. */
  hold?(entity: object, field: CollectionField, rows: readonly Row[], values: readonly unknown[]): void;
  /** Returns the promise that the author gets for a read, so that a missing `await` is noticed. */
  track?<T>(field: CollectionField, result: Promise<T>): Promise<T>;
}

/** Returns a host without a node, whose collections start empty. */
export function inMemory(): Host {
  return { writes: new Writes(), allow: () => {}, fetch: () => Promise.resolve({ rows: [], truncated: false }) };
}

interface Binding {
  readonly entity: object;
  readonly field: CollectionField;
  readonly host: Host;
}

let lastByHand: object = {};

/** Notes an entity that is being created with `new`, before its field initializers run. */
export function noteByHand(entity: object): void {
  lastByHand = entity;
}

export class TableHandle {
  readonly #schema: StandardSchema | undefined;
  readonly #byHand = lastByHand; // the owner, if one of its fields has this handle
  #binding: Binding | undefined;

  constructor(schema: StandardSchema | undefined) {
    if (schema !== undefined && !("~standard" in Object(schema)))
      throw new TypeError("a table or log starts empty; its only argument is an optional schema for its values");
    this.#schema = schema;
    Object.preventExtensions(this); // `seen[key] = value` would be lost
  }

  get [COLLECTION](): true {
    return true;
  }

  /** Returns the declaration of an entity's field that has this handle. */
  describe(entity: object, name: string, stored = name): CollectionField {
    return new CollectionField(entity.constructor, name, stored, this instanceof LogHandle, this.#schema);
  }

  bind(binding: Binding): void {
    const { title, type } = binding.field;
    if (this.#binding !== undefined)
      throw new TypeError(`${title} needs its own ${type}(), which must not be used in the constructor`);
    this.#binding = binding;
  }

  #bindByHand(): Binding {
    const entity = this.#byHand;
    const name = Object.keys(entity).find((key) => Reflect.get(entity, key) === this);
    if (name === undefined)
      throw new TypeError("a table or log must be a field of an entity, without `static` or `#`: `messages = log()`");
    return { entity, field: this.describe(entity, name), host: inMemory() };
  }

  protected use(use: Use): Binding {
    const binding = (this.#binding ??= this.#bindByHand());
    binding.host.allow(binding.entity, binding.field, use);
    return binding;
  }

  #read<T>(run: (source: Source) => Promise<T>): Promise<T> {
    const roles = switchRun(undefined); // a policy's `roles` is not to blame for early reads or the connection's work
    try {
      return tieToRun(this.#startRead(run), roles);
    } finally {
      switchRun(roles);
    }
  }

  #startRead<T>(run: (source: Source) => Promise<T>): Promise<T> {
    const { entity, field, host } = this.use("read");
    const result = run({
      field,
      overlay: host.writes.overlay(field),
      request: host.request,
      fetch: (...query) => host.fetch(entity, field, query),
      deliver: (rows) => {
        const values = rows.map(({ value, version }) => field.upgrade(value, version));
        host.hold?.(entity, field, rows, values);
        return values;
      },
    });
    const tracked = host.track?.(field, result) ?? result;
    // A read may fail before it is awaited, which must not end the process. Its own `then` would count as an `await`.
    void Promise.prototype.then.call(tracked, undefined, () => {});
    return tracked;
  }

  get(key: unknown): Promise<any> {
    return this.#read((source) => readKey(source, key).then((row) => row && source.deliver([row])[0]));
  }

  has(key: unknown): Promise<boolean> {
    return this.#read((source) => readKey(source, key).then((row) => row !== undefined));
  }

  first(n: number, range?: unknown): Promise<any[]> {
    return this.#read((source) => readRange(source, n, range, false));
  }

  last(n: number, range?: unknown): Promise<any[]> {
    return this.#read((source) => readRange(source, n, range, true));
  }

  set(key: unknown, value: unknown, options?: unknown): void {
    const { field, host } = this.use("write");
    checkOptionsIfObject(WRITE, options);
    host.writes.set(field, key, value);
  }

  delete(key: unknown): void {
    const { field, host } = this.use("write");
    host.writes.delete(field, key);
  }

  clear(options?: unknown): void {
    const { field, host } = this.use("write");
    checkOptionsIfObject(WRITE, options);
    host.writes.clear(field);
  }
}

export class LogHandle extends TableHandle {
  get next(): number {
    const { field, host } = this.use("next");
    return host.writes.overlay(field).next;
  }

  push(value: unknown, ...more: unknown[]): number {
    const { field, host } = this.use("write");
    if (more.length > 0) throw new TypeError(`${field.title}.push takes one value: call it once for each`);
    return host.writes.push(field, value);
  }

  trim(before: unknown): void {
    const { field, host } = this.use("write");
    host.writes.trim(field, before);
  }
}
