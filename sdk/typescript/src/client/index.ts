/** Calls a cluster from Node.js. */
export type { News, TaskOutput, Watch, WatchOptions } from "../news.ts";
export type { TokenFunction } from "../renewal.ts";
export { Client } from "./client.ts";
export type { ClientCallOptions, ClientOptions, WatchQueryOptions } from "./options.ts";
