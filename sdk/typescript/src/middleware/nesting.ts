/** Runs one `around` function, and keeps it from hiding what happens inside. */
import type { CallInfo, MiddlewareOptions } from "./api.ts";

export function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof value === "object" && value !== null && "then" in value && typeof value.then === "function";
}

/**
 * Returns or throws what `inner` does, unless `around` throws. If `around` returns a promise, so does this function.
 * A synchronous hook cannot wait for that promise, and passes `onLateError` for its rejection.
 */
export function nest(
  layer: MiddlewareOptions,
  call: CallInfo,
  inner: () => unknown,
  onLateError: ((thrown: unknown) => void) | undefined,
): unknown {
  let state = "new" as "new" | "closed" | "returned" | "threw";
  let value: unknown;
  const next = (): unknown => {
    if (state !== "new") throw new TypeError("a middleware's `around` can call `next` only once, before it ends");
    state = "closed";
    try {
      value = inner();
    } catch (thrown) {
      [state, value] = ["threw", thrown];
      throw thrown;
    }
    state = "returned";
    if (value instanceof Promise) value.catch(() => {}); // `around` may await something else first
    return value;
  };
  const close = (thrown: unknown): never => {
    state = "closed";
    throw thrown;
  };
  const outcome = (): unknown => {
    if (state === "returned") return value;
    if (state === "threw") throw value;
    const when = onLateError ? ` without awaiting first, because ${call.method} is synchronous` : ", or throw";
    return close(new TypeError(`a middleware's \`around\` must call \`next\`${when}`));
  };
  let returned: unknown;
  try {
    returned = layer.around!(call, next);
  } catch (thrown) {
    close(thrown);
  }
  if (returned === value || !isPromise(returned)) return outcome();
  if (onLateError === undefined) return Promise.resolve(returned).then(outcome, close);
  returned.then(undefined, (thrown: unknown) => thrown === value || onLateError(thrown));
  return outcome();
}
