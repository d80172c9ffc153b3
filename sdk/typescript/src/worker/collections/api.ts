/** Tables and logs as authors see them. */
import type { StandardSchema } from "../../schemas.ts";
import { LogHandle, TableHandle } from "./handle.ts";

/** The exclusive bounds of a read: sequence numbers, or keys in a {@link TableRange}. Reads validate the range. */
export interface Range<K = number> {
  after?: K | null | undefined;
  before?: K | null | undefined;
}

/** The keys to read from a table. A key must satisfy all members. */
export interface TableRange extends Range<string> {
  /** The text with which the keys start. */
  prefix?: string | null | undefined;
}

/** An entry of a {@link Table}. */
export interface TableEntry<T> {
  key: string;
  value: T;
}

/** An entry of a {@link Log}. */
export interface LogEntry<T> {
  seq: number;
  value: T;
}

/**
 * The methods of both tables and logs. Writes are saved atomically with the state.
 *
 * A read returns copies, and sees all writes made before it was called. It throws `UNAVAILABLE` if it needs the database
 * and gets no answer. A method that returns without awaiting a read fails.
 */
export interface Collection<K, T, Entry> {
  /** Returns the value, or `undefined` if there is no such entry. */
  get(key: K): Promise<T | undefined>;
  /** Returns whether the entry exists. */
  has(key: K): Promise<boolean>;
  /** Returns the first `n` entries of the range, in ascending order. */
  first(n: number, range?: (K extends string ? TableRange : Range<K>) | null): Promise<Entry[]>;
  /** Returns the last `n` entries of the range, in ascending order. */
  last(n: number, range?: (K extends string ? TableRange : Range<K>) | null): Promise<Entry[]>;
  /** Sets an entry to a copy of the value. A log throws `OUT_OF_RANGE` for a number that is trimmed or above `next`. */
  set(key: K, value: T): void;
  /** Deletes the entry, if it exists. */
  delete(key: K): void;
  /** Deletes all entries. A log keeps counting. */
  clear(): void;
}

/** A collection with string keys, ordered by their UTF-8 bytes. */
export type Table<T> = Collection<string, T, TableEntry<T>>;

/** A collection whose keys are sequence numbers, starting at 1. */
export interface Log<T> extends Collection<number, T, LogEntry<T>> {
  /** The sequence number that the next entry will get. */
  readonly next: number;
  /** Appends a copy of the value, and returns its sequence number. */
  push(value: T): number;
  /** Deletes the entries with sequence numbers below `before`. */
  trim(before: number): void;
}

/** Declares a table as an entity's field: `seen = table<number>()`. A `schema` validates values without changing them. */
export function table<T>(schema?: StandardSchema<T, unknown>): Table<T> {
  return new TableHandle(schema);
}

/** Declares a log as an entity's field: `messages = log<string>()`. A `schema` validates values without changing them. */
export function log<T>(schema?: StandardSchema<T, unknown>): Log<T> {
  return new LogHandle(schema);
}
