/** The kind `sample`: each entity stores a string and counts its changes. */
import { type Calls, Entity, invalidArgument, policy } from "troupe";

export class Sample extends Entity {
  static override kind = "sample";
  // The methods that clients can call. A durable method replies after its change is committed.
  static override calls = { write: "durable", show: "read", previous: "read" } satisfies Calls<Sample>;
  // Clients may do only what is listed. @user needs a login, and @anybody does not.
  static access = policy(this, {
    roles: (entity, caller) => entity.author === caller.name && "author",
    calls: { write: "@user", show: "@anybody", previous: "author" },
    view: "@anybody",
  });

  // The entity's state, with its default values.
  text = "";
  changes = 0;
  author = "";
  replaced = "";

  /** Replaces the text and returns the number of changes. */
  write({ text }: { text: string }): number {
    if (!text) throw invalidArgument("text: must not be empty");
    this.author = this.caller.name;
    this.replaced = this.text;
    this.text = text;
    this.changes++;
    this.publish(this.view()); // to all pages that watch this entity
    return this.changes;
  }

  /** Returns the text. */
  show(): string {
    return this.text;
  }

  /** Returns the text that the author has replaced. */
  previous(): string {
    return this.replaced;
  }

  /** Returns the snapshot that a new watcher receives. */
  override view(): { text: string; changes: number } {
    return { text: this.text, changes: this.changes };
  }
}

/** Clients import this type to get typed calls. */
export type Kinds = { sample: typeof Sample };
