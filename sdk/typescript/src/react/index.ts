"use client";
/** Shows entities live in React components. */
export type { ConnectionStatus, TaskOutput } from "../news.ts";
export { useEntity, type LiveEntity, type ViewOf } from "./hook.ts";
export { useLog, type LiveLog, type ValueOf } from "./log.ts";
export type { EntityOptions } from "./options.ts";
export { useQuery } from "./query.ts";
export type { LiveQuery } from "./rows.ts";
