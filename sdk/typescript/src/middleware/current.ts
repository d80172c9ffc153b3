/** Tells the application's own loggers which call runs. */
import { runningAttempt } from "../tasks/attempt.ts";
import { currentTurn } from "../worker/logs.ts";
import type { CallInfo } from "./api.ts";

/**
 * Returns the method, hook or task attempt that is running, or `undefined` outside of one.
 *
 * ```ts
 * const log = pino({ mixin: () => ({ entity: currentCall()?.entity, trace_id: currentCall()?.traceId }) });
 * ```
 */
export function currentCall(): CallInfo | undefined {
  const turn = currentTurn();
  return turn === undefined ? runningAttempt()?.observation.info : turn.info;
}
