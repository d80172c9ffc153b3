/** Calls a cluster from a page, and watches it. */
export { Refused, Unanswered, type Status } from "../errors.ts";
export type { ConnectionStatus, News, TaskOutput, Watch, WatchOptions } from "../news.ts";
export type * from "../queries/types.ts";
export type { TokenFunction } from "../renewal.ts";
export { type TraceApi, traceWith } from "../tracing/api.ts";
export type {
  Ack,
  AnyKinds,
  CallOptions,
  Proxy,
  Transaction,
  TransactionCall,
  TransactionProxy,
  TransactionResults,
} from "../types.ts";
export { Client, type Caller, type ClientOptions } from "./client.ts";
export {
  follow,
  type FollowedLog,
  type FollowOptions,
  type LogPage,
  type LogSnapshot,
  type ReadPage,
} from "./follow.ts";
export { newKey } from "./keys.ts";
export type { PageCallOptions } from "./options.ts";
export type { FollowedEntry } from "./tail.ts";
export type { PageWatchOptions } from "./watch.ts";
