/** A client for OpenAI-compatible streaming APIs. README.md lists its settings. */
import { failedPrecondition, unavailable } from "troupe";

const { LLM_URL = "http://127.0.0.1:7791/v1", LLM_MODEL = "stand-in", LLM_KEY } = process.env;
const HISTORY_BYTES_MAX = 60_000;
const ANSWER_BYTES_MAX = 50_000;

export interface Message {
  role: "user" | "assistant";
  content: string;
  /** The reason for an incomplete answer. */
  note?: string | undefined;
}

const sizeOf = (value: unknown) => Buffer.byteLength(JSON.stringify(value));

/** Returns the newest messages that fit in a prompt. */
export function newest(entries: { value: Message }[]): Message[] {
  return sizeOf(entries) > HISTORY_BYTES_MAX ? newest(entries.slice(1)) : entries.map(({ value }) => value);
}

/** Yields the tokens of the model's answer. Aborting the signal closes the connection. */
export async function* complete(history: Message[], signal: AbortSignal): AsyncGenerator<string> {
  const messages = history.filter(({ content }) => content).map(({ role, content }) => ({ role, content }));
  const response = await fetch(`${LLM_URL.replace(/\/$/, "")}/chat/completions`, {
    method: "POST",
    headers: { "content-type": "application/json", ...(LLM_KEY && { authorization: `Bearer ${LLM_KEY}` }) },
    body: JSON.stringify({ model: LLM_MODEL, messages, stream: true }),
    signal,
  });
  if (!response.ok || !response.body) {
    console.warn(await response.text());
    const text = `the model's API returned HTTP ${response.status}`;
    // Troupe retries after UNAVAILABLE, but not after FAILED_PRECONDITION.
    throw response.status >= 500 || [408, 429].includes(response.status) ? unavailable(text) : failedPrecondition(text);
  }
  let size = 0;
  for await (const line of linesOf(response.body.pipeThrough(new TextDecoderStream()))) {
    const data = /^data:(.*)/s.exec(line)?.[1]?.trim();
    if (data === "[DONE]") return;
    if (!data) continue;
    const chunk = JSON.parse(data) as { choices?: { delta?: { content?: string } }[]; error?: { message?: string } };
    if (chunk.error) throw unavailable(chunk.error.message);
    const token = chunk.choices?.[0]?.delta?.content;
    if (!token) continue;
    size += sizeOf(token);
    if (size > ANSWER_BYTES_MAX) throw failedPrecondition("the model's answer is too long");
    yield token;
  }
  throw unavailable("the model's answer ended early");
}

async function* linesOf(chunks: AsyncIterable<string>): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of chunks) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop()!;
    yield* lines;
  }
  yield rest;
}
