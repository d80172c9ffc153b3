/** Questions over HTTP, once each. */
import { ACKS } from "../acks.ts";
import { Refused } from "../errors.ts";
import { read } from "../values.ts";
import { type Answer, type Problem, refusalOf } from "./answer.ts";
import { learnTime } from "./keys.ts";
import type { Nodes } from "./nodes.ts";

/** A request to a path of `/v1`. */
export interface Question {
  path: string;
  /** Sent as JSON; undefined: it is a GET. */
  body?: string;
  key?: string;
  traceparent?: string | undefined;
}

/** Asks a node once. */
export async function ask(
  nodes: Nodes,
  { path, body, key, traceparent }: Question,
  signal: AbortSignal,
): Promise<Answer> {
  const { address } = nodes;
  const post = body !== undefined && { method: "POST", body };
  const headers = {
    ...(post && { "Content-Type": "application/json" }),
    ...(key && { "Idempotency-Key": key }),
    ...(traceparent && { traceparent }),
  };
  try {
    const response = await nodes.fetch(path, { ...post, headers, signal });
    learnTime(response.headers);
    const ack = ACKS.find((level) => level === response.headers.get("Troupe-Ack"));
    const warning = decodeURIComponent(response.headers.get("Troupe-Warning") ?? "");
    if (response.ok) return { reply: await replyOf(response), ack, warning };
    const answer = await refusedBy(response);
    if (response.status >= 502 && answer.refused?.reason !== "APPLICATION") nodes.leave(address);
    return answer;
  } catch {
    nodes.leave(address);
    const late = signal.aborted;
    return { lost: late ? "timed out waiting for a reply" : "no connection", late };
  }
}

/** A method whose reply has no known type answers with bytes. */
async function replyOf(response: Response): Promise<unknown> {
  if (isJson(response)) return read(await response.text());
  return new Uint8Array(await response.arrayBuffer());
}

const isJson = (response: Response) => /json/.test(response.headers.get("Content-Type") ?? "");

/** Reads a refusal. What stands before the nodes may refuse, too, and does so in other words. */
export async function refusedBy(response: Response): Promise<Answer> {
  const problem = isJson(response) ? (read(await response.text()) as Problem) : {};
  const afterMs = 1000 * (Number(response.headers.get("Retry-After")) || 0);
  if (problem.title) return { refused: refusalOf(problem), afterMs };
  const text = `unexpected HTTP response: ${response.status} ${response.statusText}`.trim();
  if (response.status >= 500 || response.status === 429) return { lost: text, afterMs };
  return { refused: new Refused(statuses[response.status] ?? `HTTP ${response.status}`, text) };
}

const statuses: Record<number, string> = { 401: "UNAUTHENTICATED", 403: "PERMISSION_DENIED", 404: "NOT_FOUND" };
