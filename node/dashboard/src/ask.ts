// Questions to the node that serves the page. Each is asked once: a page asks again anyway, and wants to tell at once
// that a node is away.
import { Client, Refused } from "troupe/browser";

// With this header, `troupe dev` shows the state of entities that have a policy. The client has no option for headers.
const plainFetch = globalThis.fetch;
globalThis.fetch = (url, init) => {
  const headers = new Headers(init?.headers);
  headers.set("Troupe-Dashboard", "1");
  return plainFetch(url, { ...init, headers });
};

export const troupe = new Client(undefined, { timeout: 10_000 });

const once = { once: true };

/** Told when the cluster wants to know who is asking. */
export const signIn = { needed: (_why: string): void => {} };

async function heard<T>(answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof Refused && error.status === "UNAUTHENTICATED") signIn.needed(error.message);
    throw error;
  }
}

export const hasStatus = (error: unknown, status: string): boolean =>
  error instanceof Refused && error.status === status;

/** A method of `$node`; node "" is the one that serves the page. */
export function askNode<T>(node: string, method: string, request: object = {}): Promise<T> {
  return callEntity("$node", node || "self", method, request);
}

export const askState = (kind: string, id: string): Promise<unknown> => heard(troupe.state(`${kind}/${id}`, once));

export const askWho = () => heard(troupe.whoami(once));

export function callEntity<T>(kind: string, id: string, method: string, request: object): Promise<T> {
  return heard(troupe.call<T>(`${kind}/${id}`, method, request, once));
}
