/**
 * Lets several copies of this package work together in one process, as when a bundle includes one.
 *
 * Only the copy that runs the entities (the worker's, or that of `World`) can give them their calls. It puts its modules in
 * a global, and the entry points of all other copies export its classes in place of their own. Other releases read that
 * global too, so its key and members must stay as they are.
 */
import type * as Main from "./index.ts";
import type * as Test from "./test/index.ts";

/** The modules of the copy that runs the entities. */
export interface Shared {
  main?: typeof Main;
  test?: typeof Test;
  /** The argument of `traceWith`. */
  otel?: object;
  /** All layers of middleware, in the order of their creation. */
  layers?: Set<object>;
}

export const shared: Shared = ((globalThis as Record<symbol, Shared>)[Symbol.for("troupe.shared")] ??= {});
