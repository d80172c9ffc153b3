export * from "./client/index.ts";
export type { Caller, Proof } from "./worker/caller.ts";
export {
  type Collection,
  type Log,
  log,
  type LogEntry,
  type Range,
  type Table,
  table,
  type TableEntry,
  type TableRange,
} from "./worker/collections/api.ts";
export { entriesOfVersion } from "./worker/collections/moved.ts";
export { Entity, type GivenUp, type When } from "./worker/entity.ts";
export {
  aborted,
  alreadyExists,
  failedPrecondition,
  invalidArgument,
  notFound,
  outOfRange,
  permissionDenied,
  type RefusalOptions,
  Refused,
  resourceExhausted,
  type Status,
  Unanswered,
  unavailable,
} from "./errors.ts";
export { type HistoryOptions, keepHistory, type KeptHistory } from "./worker/history.ts";
export { type Index, index, type IndexedName, type IndexOptions } from "./worker/indexes/api.ts";
export { type Policy, policy, type PolicyOptions, type Roles, type RolesOf, type Rule } from "./worker/policy/api.ts";
export type * from "./queries/types.ts";
export { type CallInfo, type Middleware, middleware, type MiddlewareOptions } from "./middleware/api.ts";
export { currentCall } from "./middleware/current.ts";
export { type TraceApi, traceWith } from "./tracing/api.ts";
export { onUnwatch, onWatch } from "./worker/presence.ts";
export {
  type Outcome,
  type StartArguments,
  type StartOptions,
  type Task,
  task,
  type TaskDefinition,
  type TaskOptions,
} from "./tasks/task.ts";
export type { Call } from "./worker/turn.ts";
export type * from "./types.ts";
