/** Describes kinds for a node, as docs/reference/worker-protocol.md has `hello`. */
import type { StandardSchema } from "../schemas.ts";
import { jsonSchemaOfShape } from "../shapes/jsonschema.ts";
import type { Shape } from "../shapes/shape.ts";
import type { Hook, Kind, Method } from "./kind.ts";
import { jsonSchemaLike, jsonSchemaOf, withExample } from "./jsonschema.ts";
import { layoutOf } from "./layout.ts";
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
    varying_defaults: kind.varying.length > 0 || undefined,
    options: {
      idle_timeout_ms: idle,
      persist_interval_ms: persistInterval,
      mailbox_max: mailboxMax,
      request_window_ms: requestWindow,
      request_ids_max: requestIdsMax,
    },
    methods: [...kind.methods.values()].map((method) => describeMethod(kind, method)),
    state: schemaOf(kind.stateSchema, "input") ?? jsonSchemaLike(kind.fields.initial, true),
    collections: kind.fields.collections?.all.map(({ name, stored, type, schema }) => ({
      name: stored,
      type,
      value: schemaOf(schema, "input") ?? storedSchemaOf(kind.types?.entries.get(name)),
    })),
    layout: layoutOf(kind),
    policy: kind.policy?.describe(),
    indexes: kind.indexes?.map((index) => index.describe()),
    history: kind.history,
    events: schemaOf(events, "output"),
  };
}

const BATCH_BYTES = 2048; // a smaller state costs little to write after each call

function describeMethod(kind: Kind, method: Method): object {
  const { name, outside, terms, timeout, input, hasTypes, isAsync, isTransaction } = method;
  const isRepeatable = terms.repeatable === true && terms.keep !== "read";
  const batches = isRepeatable && !isAsync && !isTransaction && !kind.isStrict && terms.keep !== "volatile";
  const ignoresRequest = hasTypes ? input?.isIgnored : takesNothing(Reflect.get(kind.cls.prototype, name) as Function);
  return {
    name: outside,
    keep: terms.keep,
    transaction: isTransaction ? true : undefined,
    timeout_ms: timeout,
    repeatable: isRepeatable ? true : undefined,
    batch_bytes: batches ? BATCH_BYTES : undefined,
    internal: terms.internal ? true : undefined,
    ids: terms.ids,
    text: terms.text ?? (kind.types?.methods.get(name)?.text || kind.comments.get(name)),
    takes_request: ignoresRequest ? false : undefined,
    request: requestSchemaOf(method),
    reply: schemaOf(terms.reply, "output"),
  };
}

/** If a schema's library offers no JSON Schema, the parameter's type is the best description. */
function requestSchemaOf({ terms, input, members }: Method): object | undefined {
  const explicit = schemaOf(terms.request, "input");
  if (explicit !== undefined) return explicit;
  const derived = input?.jsonSchema() ?? members?.schema;
  return derived && withExample(derived);
}

function storedSchemaOf(shape: Shape | undefined): object | undefined {
  return shape === undefined || shape.is === "any" ? undefined : withExample(jsonSchemaOfShape(shape, "stored"));
}

function schemaOf(schema: StandardSchema | undefined, side: "input" | "output"): object | undefined {
  return schema === undefined ? undefined : jsonSchemaOf(schema, side);
}
