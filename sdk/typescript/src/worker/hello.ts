/** Describes kinds for a node, as docs/reference/worker-protocol.md has `hello`. */
import type { StandardSchema } from "../schemas.ts";
import type { Hook, Kind, Method } from "./kind.ts";
import { jsonSchemaLike, jsonSchemaOf, withExample } from "./jsonschema.ts";
import { takesNothing } from "./parameters.ts";

// Types of calls, with the methods for which a class gets them. Reminders and timers name the method that they call.
const HANDLES: Readonly<Record<string, readonly (Hook | "upgrade")[]>> = {
  start: ["onStart", "view"],
  view: ["view"],
  upgrade: ["upgrade"],
  taken: ["onTaken"],
  reread: ["onReread"],
  event: ["onEvent"],
  sent: ["onGivenUp"],
};

/** Returns a kind as `hello` has it. */
export function describe(kind: Kind): object {
  const { version, idle, persistInterval, mailboxMax, requestWindow, requestIdsMax, events } = kind.cls;
  return {
    name: kind.name,
    state_version: version,
    handles: [
      "timer",
      "reminder",
      "judge",
      ...Object.keys(HANDLES).filter((type) => HANDLES[type]!.some((hook) => kind.has(hook))),
      ...(kind.hasPresence ? ["watchers"] : []),
    ],
    check: true,
    watchers_table: kind.hasPresence || undefined,
    options: {
      idle_timeout_ms: idle,
      persist_interval_ms: persistInterval,
      mailbox_max: mailboxMax,
      request_window_ms: requestWindow,
      request_ids_max: requestIdsMax,
    },
    methods: [...kind.methods.values()].map((method) => describeMethod(kind, method)),
    state: schemaOf(kind.stateSchema, "input") ?? jsonSchemaLike(kind.fields.initial, true),
    collections: kind.fields.collections?.all.map(({ stored, type, schema }) => ({
      name: stored,
      type,
      value: schemaOf(schema, "input"),
    })),
    policy: kind.policy?.describe(),
    indexes: kind.indexes?.map((index) => index.describe()),
    history: kind.history,
    events: schemaOf(events, "output"),
  };
}

const BATCH_BYTES = 2048; // a smaller state costs little to write after each call

function describeMethod(kind: Kind, method: Method): object {
  const { name, outside, terms, timeout, members, isAsync, isTransaction } = method;
  const isRepeatable = terms.repeatable === true && terms.keep !== "read";
  const batches = isRepeatable && !isAsync && !isTransaction && !kind.isStrict && terms.keep !== "volatile";
  return {
    name: outside,
    keep: terms.keep,
    transaction: isTransaction ? true : undefined,
    timeout_ms: timeout,
    repeatable: isRepeatable ? true : undefined,
    batch_bytes: batches ? BATCH_BYTES : undefined,
    internal: terms.internal ? true : undefined,
    ids: terms.ids,
    text: terms.text ?? kind.comments.get(name),
    takes_request: takesNothing(Reflect.get(kind.cls.prototype, name) as Function) ? false : undefined,
    request: schemaOf(terms.request, "input") ?? (members && withExample(members.schema)),
    reply: schemaOf(terms.reply, "output"),
  };
}

function schemaOf(schema: StandardSchema | undefined, side: "input" | "output"): object | undefined {
  return schema === undefined ? undefined : jsonSchemaOf(schema, side);
}
