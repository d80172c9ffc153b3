/**
 * Topics, as they happen: a stream of server-sent events from `GET /v1/watch`. It is read with `fetch` and not with
 * `EventSource`, which gives up after some errors, forgets where it was, and cannot say who is asking.
 */
import type { Refused } from "../errors.ts";
import { read } from "../values.ts";
import { type Problem, refusalOf } from "./answer.ts";
import { refusedBy } from "./http.ts";
import { learnTime } from "./keys.ts";
import type { Nodes } from "./nodes.ts";
import { newBlockParser } from "./sse.ts";
import { readTold, type Told } from "./told.ts";

/** The topics of a stream, and where it begins. */
export interface Wanted {
  topics: readonly string[];
  /** The number of topics, counted from the first, that ask for changed views. */
  views?: number;
  /** When several events arrive together, delivers only the last one. */
  latest: boolean;
  /** Where the last stream stood in all its topics; empty: from now on. */
  id: string;
}

/**
 * `ids`: news come with their own topic's position instead of all topics'. `renew`: the node may ask for a new stream,
 * to check a user's presence.
 */
const ACCEPT = "text/event-stream; ids=sparse; renew=true";

/** Why a stream is aborted that is to have other topics: the node is as good as before. */
export const CHANGED = Symbol("other topics");

/** Hears a stream. */
export interface Ear {
  /** The stream stands. */
  open(): void;
  /** A sign of life. */
  alive(): void;
  /** Where the stream stands from now on. */
  at(id: string): void;
  /** After a break, come back after so many ms. */
  retry(ms: number): void;
  /** The node wants a new stream at once. */
  renew(): void;
  /** These topics are denied, or their entities keep failing to start. */
  fault(topics: readonly string[], why: Refused): void;
  /** An update, or undefined for an event that cannot be read. */
  tell(told: Told | undefined): void;
}

/** Listens until the stream ends, however. Returns the refusal if it is one for good. */
export async function listen(
  nodes: Nodes,
  { topics, views, latest, id }: Wanted,
  ear: Ear,
  signal: AbortSignal,
): Promise<Refused | undefined> {
  const { address } = nodes;
  const query = topics.map((topic) => `topic=${encodeURIComponent(topic)}`).join("&");
  const headers = { Accept: views ? `${ACCEPT}; views=${views}` : ACCEPT, ...(id && { "Last-Event-ID": id }) };
  try {
    const response = await nodes.fetch(`/v1/watch?${query}${latest ? "&lag=latest" : ""}`, { headers, signal });
    if (!response.ok || !response.body) return await refusalFor(nodes, address, response, ear);
    learnTime(response.headers);
    ear.open();
    const refused = await follow(response.body, ear, signal);
    if (!refused) nodes.leave(address); // a node ends its streams when it stops or is cut off
    return refused;
  } catch {
    if (signal.reason !== CHANGED) nodes.leave(address);
    return undefined;
  }
}

async function refusalFor(nodes: Nodes, address: string, response: Response, ear: Ear): Promise<Refused | undefined> {
  const { refused, afterMs } = await refusedBy(response);
  if (response.status < 500 && response.status !== 429) return refused;
  if (afterMs) ear.retry(afterMs);
  nodes.leave(address);
  return undefined;
}

async function follow(body: ReadableStream<Uint8Array>, ear: Ear, signal: AbortSignal): Promise<Refused | undefined> {
  const reader = body.getReader();
  const parse = newBlockParser();
  for (;;) {
    const { done, value } = await reader.read();
    signal.throwIfAborted();
    if (done) return undefined;
    ear.alive();
    for (const { id, event, data, retry } of parse(value)) {
      signal.throwIfAborted(); // by a listener of the previous block; the next stream begins here
      if (id !== undefined) ear.at(id);
      if (retry !== undefined) ear.retry(retry);
      if (data === undefined || event === "moved") continue;
      if (event === "error" || event === "fault") {
        const { topics = [], problem = {} } = read(data) as { topics?: string[]; problem?: Problem };
        if (event === "error") return refusalOf(problem);
        ear.fault(topics, refusalOf(problem));
      } else if (event === "renew") ear.renew();
      else ear.tell(readTold(event, data));
    }
  }
}
