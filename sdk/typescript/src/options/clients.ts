/** The options of the clients, the React hooks and refusals. `check.ts` explains the rules. */
import type { ClientOptions as PageClientOptions } from "../browser/client.ts";
import type { FollowOptions } from "../browser/follow.ts";
import type { PageCallOptions } from "../browser/options.ts";
import type { PageWatchOptions } from "../browser/watch.ts";
import type { ClientOptions } from "../client/options.ts";
import type { RefusalOptions } from "../errors.ts";
import type { WatchOptions } from "../news.ts";
import type { QueryOptions } from "../queries/types.ts";
import type { EntityOptions } from "../react/options.ts";
import type { CallOptions } from "../types.ts";
import type { OptionRules } from "./check.ts";

export const TIMEOUT_NAMES = "timeoutms timeoutmillis timeoutseconds requesttimeout deadline";
const TOKEN_NAMES = "accesstoken authtoken gettoken auth authorization bearer jwt apikey";
const SIGNAL_NAMES = "abortsignal abort controller canceltoken";
const FOR_CLIENT = ["token user asuser caller", "the client sets the caller's identity"] as const;
const FOR_CALLS = ["ack durable key idempotencykey", "pass it to `get` or to a call"] as const;
const FOR_ADDRESSES = ["url baseurl address addresses host node nodes", "the first argument names the nodes"] as const;

export const CLIENT: OptionRules<ClientOptions> = {
  title: "Client",
  known: {
    timeout: TIMEOUT_NAMES,
    tlsCa: "ca cafile tls ssl",
    tlsCert: "cert certfile",
    tlsKey: "keyfile",
    clusterSecretFile: "secret secretfile clustersecret",
    tokenFile: "",
    token: TOKEN_NAMES,
    direct: "",
  },
  misplaced: [FOR_CALLS, FOR_ADDRESSES, ["user asuser caller", "use `troupe.asUser(name)`"]],
};

export const PAGE_CLIENT: OptionRules<PageClientOptions> = {
  title: "Client",
  known: { timeout: TIMEOUT_NAMES, token: TOKEN_NAMES },
  misplaced: [FOR_CALLS, FOR_ADDRESSES],
};

export const CALL: OptionRules<CallOptions> = {
  title: "call",
  known: {
    ack: "acks acklevel durability",
    onAck: "",
    onWarning: "",
    durable: "",
    timeout: TIMEOUT_NAMES,
    key: "idempotencykey idempotency dedupekey deduplicationid",
    traceparent: "",
    signal: SIGNAL_NAMES,
  },
  misplaced: [FOR_CLIENT, ["after delay", "a client cannot delay a call; use a reminder"]],
};

export const PAGE_CALL: OptionRules<PageCallOptions> = {
  ...CALL,
  known: { ...CALL.known, once: "", retrying: "onretry" },
};

/** The second argument of a method of `t(…)`. */
export const TRANSACTION_CALL: OptionRules = {
  title: "call",
  known: {},
  misplaced: [["key idempotencykey timeout signal caller", "pass it to `transaction`, after the function"]],
};

const WATCH_NAMES = {
  after: "since from cursor lasteventid resumeafter startafter",
  latest: "",
  tasks: "task",
  views: "view",
  signal: SIGNAL_NAMES,
};

export const WATCH: OptionRules<WatchOptions> = {
  title: "watch",
  known: WATCH_NAMES,
  misplaced: [["hear refused onmessage onevent onerror", "read the watch with `for await`"]],
};

export const PAGE_WATCH: OptionRules<PageWatchOptions> = {
  title: "watch",
  known: {
    ...WATCH_NAMES,
    hear: "onmessage onevent onupdate ondata next",
    connected: "onopen onconnect",
    refused: "onerror",
  },
};

/** The options that select rows. An ignored one would give the wrong rows, so every unknown key is refused. */
export const SELECTION: OptionRules<QueryOptions> = {
  title: "query",
  known: {
    eq: "equals group key by",
    from: "gte start min",
    to: "lt end until max",
    reverse: "desc descending",
    limit: "take first count pagesize",
    after: "cursor next startafter",
    partial: "",
  },
  misplaced: [
    ["where filter order orderby sort fields select", "declare it in the index"],
    ["offset skip page", "pass the previous page's `next` as `after`"],
  ],
  isClosed: true,
};

/** Returns the rules for a query that has further options. */
export function selectionWith(more: Record<string, string>): OptionRules {
  return { ...SELECTION, known: { ...SELECTION.known, ...more } };
}

export const QUERY = selectionWith({ timeout: TIMEOUT_NAMES, signal: SIGNAL_NAMES, traceparent: "" });
export const WATCH_QUERY = selectionWith({ signal: SIGNAL_NAMES, onWaiting: "connected" });
export const PAGE_WATCH_QUERY = selectionWith({ signal: SIGNAL_NAMES, connected: PAGE_WATCH.known.connected });

export const FOLLOW: OptionRules<FollowOptions> = { title: "log", known: { limit: "max maxentries" } };

export const USE_ENTITY: OptionRules<EntityOptions<unknown>> = {
  title: "useEntity",
  known: {
    reduce: "reducer",
    initialView: "initial initialdata initialstate initialvalue fallbackdata placeholderdata",
    tasks: "task",
  },
  misplaced: [["enabled skip", "pass `null` as the id to keep the hook idle"]],
};

export const REFUSAL: OptionRules<RefusalOptions> = { title: "refusal", known: { code: "errorcode", data: "details" } };
