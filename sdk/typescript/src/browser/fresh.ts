/** Questions and streams of a client whose token comes from a function. */
import { receivedRefusal, Refused } from "../errors.ts";
import type { Renewal } from "../renewal.ts";
import type { Answer } from "./answer.ts";
import type { Attempt } from "./call.ts";
import type { Caller } from "./client.ts";
import { ask } from "./http.ts";
import type { Nodes } from "./nodes.ts";
import { pause, within } from "./pause.ts";

/** Timers stand still while a machine sleeps, so the clock is looked at this often. */
const LOOK_MS = 5_000;
const WHOAMI_MS = 3_000;
const NOT_SENT = { reason: "NODE", execution: "NOT_STARTED" } as const;

/** Waits until there is a token, or `signal` aborts. Returns why there is none. */
export async function awaitToken(renewal: Renewal, signal: AbortSignal): Promise<Refused | undefined> {
  if (renewal.isReady()) return undefined;
  return new Promise((resolve) => {
    const giveUp = () => resolve(new Refused("UNAVAILABLE", renewal.why));
    if (signal.aborted) giveUp();
    signal.addEventListener("abort", giveUp);
    void renewal.renew().then((failure) => {
      signal.removeEventListener("abort", giveUp);
      resolve(failure);
    });
  });
}

/** Returns the attempts of one call, each with a fresh token. One that is refused for its token is made again, once. */
export function withToken(renewal: Renewal | undefined, attempt: Attempt): Attempt {
  if (!renewal) return attempt;
  let wasRefused = false;
  const run: Attempt = async (key, ms, signal): Promise<Answer> => {
    const failure = await awaitToken(renewal, signal);
    if (failure) return { refused: receivedRefusal(failure.status, `not executed: ${failure.message}`, NOT_SENT) };
    const { generation } = renewal;
    const answer = await attempt(key, ms, signal);
    if (answer.refused?.status !== "UNAUTHENTICATED" || wasRefused) return answer;
    wasRefused = true;
    renewal.refuse(generation);
    return run(key, ms, signal);
  };
  return run;
}

/** Has the token renewed in time, until `signal` aborts. Calls `renewed` when there is a new one. */
export async function keepFresh(renewal: Renewal, signal: AbortSignal, renewed: () => void): Promise<void> {
  const { generation } = renewal;
  while (!signal.aborted && renewal.generation === generation)
    await (renewal.dueMs > 0 ? pause(Math.min(renewal.dueMs, LOOK_MS), signal) : renewal.renew());
  if (!signal.aborted) renewed();
}

/** Asks a node once whose token the cookie has. Returns undefined if the node does not tell. */
export async function cookieCaller(nodes: Nodes): Promise<Caller | undefined> {
  const { reply, refused } = await within(WHOAMI_MS, undefined, (signal) => ask(nodes, { path: "/v1/whoami" }, signal));
  return refused?.status === "UNAUTHENTICATED" ? { caller: "", operate: false } : (reply as Caller | undefined);
}
