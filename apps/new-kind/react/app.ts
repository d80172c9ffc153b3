/** The kind `sample`: each entity is a message board. */
import { type Calls, Entity, invalidArgument, notFound, permissionDenied, policy } from "troupe";

export class Sample extends Entity {
  static override kind = "sample";
  // The methods that clients can call. A durable method replies after its change is committed.
  static override calls = { post: "durable", remove: "durable" } satisfies Calls<Sample>;
  // Users who have logged in may call and watch every board. Whatever is not listed is denied.
  static access = policy(this, { calls: { post: "@user", remove: "@user" }, view: "@user" });

  // The entity's state, with its default values.
  messages: { id: number; author: string; text: string }[] = [];
  lastId = 0;

  /** Adds a message from the caller and returns its id. The board keeps the latest 30. */
  post({ text }: { text: string }): number {
    if (typeof text !== "string" || !text.trim() || text.length > 200) {
      throw invalidArgument("A message must have 1 to 200 characters.");
    }
    const id = ++this.lastId;
    this.messages = [{ id, author: this.caller.name, text: text.trim() }, ...this.messages].slice(0, 30);
    return id;
  }

  /** Removes one of the caller's messages. */
  remove({ id }: { id: number }): void {
    const message = this.messages.find((each) => each.id === id);
    if (!message) throw notFound("This message no longer exists.");
    if (message.author !== this.caller.name) throw permissionDenied("Only the author can remove a message.");
    this.messages = this.messages.filter((each) => each.id !== id);
  }

  /** Returns the data that pages show. `useEntity` receives each change. */
  override view() {
    return { messages: this.messages };
  }
}

/** The page imports this type to get typed calls and views. */
export type Kinds = { sample: typeof Sample };
