/** A chat with a language model. A task streams each answer, so the chat can handle "stop" meanwhile. */
import { type Calls, Entity, invalidArgument, log, type Outcome, policy, type Range, type Task, task } from "troupe";
import { complete, type Message, newest } from "./llm.ts";

export const reply = task({ timeout: 300_000, attempts: 3 }, async (messages: Message[], t: Task<string>) => {
  for await (const token of complete(messages, t.signal)) t.emit(token);
});

const SELF = "@self"; // each user has one chat, whose ID is the user's name

export class Chat extends Entity {
  static override calls = { say: "durable", halt: "durable", page: "read" } satisfies Calls<Chat>;
  static access = policy(this, { calls: { say: SELF, halt: SELF, page: SELF }, view: SELF, output: SELF });
  static override version = 1;
  static override upgrade = (old: { messages: Message[] }) => old; // the array of version 0 becomes the log's entries
  messages = log<Message>();

  async say({ text }: { text: string }) {
    if (!text.trim() || text.length > 4000) throw invalidArgument("a message must have 1 to 4000 characters");
    this.add({ role: "user", content: text.trim() });
    this.startTask(reply, newest(await this.messages.last(50)), { done: this.replied });
  }

  halt() {
    this.cancelTask(reply);
  }

  replied({ status, output, error }: Outcome<typeof reply>) {
    const note = status === "cancelled" ? "Stopped" : error?.message;
    this.add({ role: "assistant", content: output.join(""), note });
  }

  add(message: Message) {
    this.publish({ seq: this.messages.push(message), value: message });
  }

  async page(range: Range) {
    return await this.messages.last(20, range);
  }
}
