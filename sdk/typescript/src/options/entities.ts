/** The options that kinds, tasks and their tests use. `check.ts` explains the rules. */
import type { MiddlewareOptions } from "../middleware/api.ts";
import type { StartOptions, TaskOptions } from "../tasks/task.ts";
import type { CallTerms, WorldOptions } from "../test/world.ts";
import type { Terms } from "../types.ts";
import type { Caller } from "../worker/caller.ts";
import type { TableRange } from "../worker/collections/api.ts";
import type { When } from "../worker/entity.ts";
import type { HistoryOptions } from "../worker/history.ts";
import type { IndexOptions } from "../worker/indexes/api.ts";
import type { OptionRules } from "./check.ts";
import type { PolicyOptions, RolesOf } from "../worker/policy/api.ts";
import { selectionWith, TIMEOUT_NAMES } from "./clients.ts";

const DELAY_NAMES = "delay delayms afterms in wait duetime countdown";
const LABEL_NAMES = "id jobid name key";
const FOR_REMINDERS = "at every cron interval repeat period";

export const TERMS: OptionRules<Terms> = {
  title: "method",
  known: {
    keep: "",
    request: "schema input args",
    reply: "output response returns",
    timeout: TIMEOUT_NAMES,
    ids: "",
    internal: "private",
    repeatable: "idempotent batch batches pure",
    text: "",
  },
};

export const REMIND: OptionRules<When> = {
  title: "remind",
  known: {
    at: "runat startat startdate date when eta",
    after: DELAY_NAMES,
    every: "interval intervalms everyms period repeat",
    cron: "pattern schedule crontime",
    zone: "timezone tz",
    catchUp: "misfire",
    label: LABEL_NAMES,
  },
  misplaced: [
    ["request input args data payload", "pass the request as the third argument"],
    ["until enddate limit times count", "a reminder repeats until you call `forget`"],
  ],
};

export const TIMER: OptionRules<{ after: number; label: string }> = {
  title: "startTimer",
  known: { after: DELAY_NAMES, label: LABEL_NAMES },
  misplaced: [[FOR_REMINDERS, "a timer fires once, `after` a delay; use `remind`"]],
};

export const SEND: OptionRules<{ after: number }> = {
  title: "send",
  known: { after: DELAY_NAMES },
  misplaced: [[FOR_REMINDERS, "a message is sent once, `after` a delay; use `remind`"]],
};

export const ASK: OptionRules<{ timeout: number }> = { title: "ask", known: { timeout: TIMEOUT_NAMES } };

/** An argument after the id in `cast` and `also`. */
export const UNDELAYED: OptionRules = {
  title: "message",
  known: {},
  misplaced: [[`after ${DELAY_NAMES}`, "only `send` can delay a message"]],
};

/** The second argument of a method of another entity. */
export const HANDLE_CALL: OptionRules = {
  title: "call",
  known: {},
  misplaced: [
    [`after timeout caller ${DELAY_NAMES}`, "pass it after the entity's id"],
    ["key idempotencykey", "only clients have idempotency keys; pass it in the request, and check it there"],
  ],
};

export const TASK: OptionRules<TaskOptions> = {
  title: "task",
  known: {
    timeout: TIMEOUT_NAMES,
    attempts: "retries retry maxretries maxattempts",
    concurrency: "",
    name: "id",
    input: "schema request",
  },
  misplaced: [["done label", "pass it to `startTask`"]],
  isClosed: true,
};

export const START_TASK: OptionRules<StartOptions> = {
  title: "startTask",
  known: { done: "ondone oncomplete onsuccess onfinish callback then", label: LABEL_NAMES },
  misplaced: [
    [`timeout attempts concurrency retries maxattempts`, "pass it to `task`, where the task is declared"],
    [`after ${FOR_REMINDERS} ${DELAY_NAMES}`, "a task starts at once; start it from a reminder"],
  ],
};

export const TASK_QUERY = selectionWith(ASK.known);

export const WHICH_TASK: OptionRules<{ label: string }> = { title: "task", known: { label: LABEL_NAMES } };

export const RANGE: OptionRules<TableRange> = {
  title: "range",
  known: {
    after: "start startafter startkey gt gte cursor",
    before: "end endbefore endkey lt lte",
    prefix: "startswith beginswith keyprefix startingwith match pattern like glob",
  },
  misplaced: [
    ["from since", "use `after`"],
    ["to until", "use `before`"],
    ["reverse descending desc order", "`first` reads from the start, and `last` from the end"],
    ["offset skip", "pass the last key of the previous page as `after`"],
  ],
};

/** A further argument of a collection's `set` and `clear`. */
export const WRITE: OptionRules = {
  title: "write",
  known: {},
  misplaced: [
    ["prefix after before", "`clear` deletes all entries; read a range, and delete its keys"],
    ["ttl expirein expiration expirationttl", "entries do not expire; delete them in a reminder"],
  ],
};

export const WORLD: OptionRules<WorldOptions> = {
  title: "World",
  known: { seed: "", now: "time date start", tasks: "task", middleware: "" },
  misplaced: [["caller timeout", "pass it to `world.get`"]],
};

export const POLICY: OptionRules<PolicyOptions> = {
  title: "policy",
  known: { roles: "", parent: "", calls: "methods", view: "watch", output: "", queries: "query indexes" },
  isClosed: true,
};

export const QUERY_RULE: OptionRules<RolesOf> = { title: "query rule", known: { of: "", roles: "" }, isClosed: true };

export const INDEX: OptionRules<IndexOptions> = {
  title: "index",
  known: {
    by: "group groupby key",
    order: "orderby sort sortby",
    where: "filter",
    fields: "select",
    types: "ordertypes",
    version: "",
  },
  misplaced: [
    ["reverse desc descending limit", "pass `reverse` and `limit` to the query"],
    ["unique", "indexes cannot be unique; use `also` on an entity that is named after the value"],
  ],
  isClosed: true,
};

export const HISTORY: OptionRules<HistoryOptions> = {
  title: "keepHistory",
  known: {
    changes: "limit max records",
    days: "retention ttl maxage",
    requests: "request values record",
    redact: "hide mask omit",
    afterDelete: "",
  },
  isClosed: true,
};

export const MIDDLEWARE: OptionRules<MiddlewareOptions> = {
  title: "middleware",
  known: { around: "wrap before after", failed: "onerror error catch" },
  isClosed: true,
};

export const WORLD_CALL: OptionRules<CallTerms> = {
  title: "world.get",
  known: { timeout: TIMEOUT_NAMES, caller: "user as asuser", trusted: "bypass", traceparent: "" },
  misplaced: [["claims proof onbehalf", "pass it inside `caller`"]],
};

export const WORLD_QUERY = selectionWith(WORLD_CALL.known);

export const WORLD_CALLER: OptionRules<Caller> = {
  title: "caller",
  known: { name: "user id sub", proof: "", claims: "", through: "", onBehalf: "" },
};

export const WORLD_PUT: OptionRules<{ version: number }> = { title: "world.put", known: { version: "" } };
