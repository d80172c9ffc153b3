/** Middleware as authors declare it, and as workers find it. */
import { checkOptions } from "../options/check.ts";
import { MIDDLEWARE } from "../options/entities.ts";
import { shared } from "../shared.ts";
import type { Caller } from "../worker/caller.ts";

const LAYERS: unique symbol = Symbol.for("troupe.middleware");

/** One run of a method, a hook or a task. */
export interface CallInfo {
  readonly kind: string;
  readonly id: string;
  /** The entity as `kind/id`. For a task, the entity that started it. */
  readonly entity: string;
  /** The external name of the method or hook, such as `book_seat`, or the name of the task. */
  readonly method: string;
  /**
   * The cause: `call`, `ask`, `cast`, `send`, `also`, `reminder`, `timer`, `event`, `task` or `done`. Other hooks have
   * `start`, `upgrade`, `view`, `taken`, `reread`, `sent` or `watchers`.
   */
  readonly via: string;
  /** The request as it arrived, or a task's input. Do not change it. */
  readonly request: any;
  readonly caller: Caller;
  /** The entity that has made the call, as `kind/id`. */
  readonly sender: string | undefined;
  /** The W3C `traceparent` of this run's span. Without a provider, the incoming one. */
  readonly trace: string | undefined;
  readonly traceId: string | undefined;
  readonly spanId: string | undefined;
  /** Whether this call or task may have run before. */
  readonly again: boolean;
}

/** One layer of middleware. */
export interface MiddlewareOptions {
  /**
   * Surrounds a run. Call `next` once, or throw to refuse. `next` returns the result, which is a promise only if the method
   * or an inner layer returns one. `around` can neither replace that result nor swallow a failure.
   */
  readonly around?: (call: CallInfo, next: () => any) => unknown;
  /** Gets a run's exception or timeout, in the async context that `around` has set up. Refusals are left out. */
  readonly failed?: (error: unknown, call: CallInfo) => unknown;
}

/** The result of {@link middleware}. */
export interface Middleware {
  readonly [LAYERS]: Layers;
}

/** Layers of middleware, the outermost first. */
export type Layers = readonly MiddlewareOptions[];

/**
 * Creates middleware, which surrounds every method, hook and task attempt. Export it from a worker's file under any name.
 *
 * ```ts
 * export const errors = middleware({ failed: (error, call) => report(error, call.entity) });
 * ```
 *
 * In `middleware(a, b)`, `a` surrounds `b`. Separate exports nest in the order of their creation.
 */
export function middleware(...parts: (MiddlewareOptions | Middleware)[]): Middleware {
  const layers = parts.flatMap((part) => (isMiddleware(part) ? part[LAYERS] : checked(part)));
  for (const layer of layers) (shared.layers ??= new Set()).add(layer);
  return Object.defineProperty({}, LAYERS, { value: layers }) as Middleware;
}

function checked(layer: MiddlewareOptions): MiddlewareOptions {
  checkOptions(MIDDLEWARE, layer);
  const given = [layer?.around, layer?.failed].filter((member) => member !== undefined);
  if (given.length === 0 || given.some((member) => typeof member !== "function"))
    throw new TypeError("middleware expects the function `around`, the function `failed`, or both");
  return layer;
}

export function isMiddleware(value: unknown): value is Middleware {
  return typeof value === "object" && value !== null && Object.hasOwn(value, LAYERS);
}

/** Returns the layers of the middleware among some values, each once. A combination decides the order of its parts. */
export function layersOf(values: readonly unknown[]): Layers {
  const created = [...(shared.layers ?? [])];
  const all = values.filter(isMiddleware).map((value) => value[LAYERS]);
  const isPart = (some: Layers) => all.some((more) => more.length > some.length && some.every((l) => more.includes(l)));
  const whole = all.filter((some) => !isPart(some));
  return [...new Set(whole.sort((a, b) => created.indexOf(a[0]!) - created.indexOf(b[0]!)).flat())];
}
