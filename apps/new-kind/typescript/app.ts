/** The kind `sample`: each entity stores a string and counts its changes. */
import { type Calls, Entity, invalidArgument } from "troupe";

export class Sample extends Entity {
  static override kind = "sample";
  // The methods that clients can call. A durable method replies after its change is committed.
  static override calls = { write: "durable", show: "read" } satisfies Calls<Sample>;

  // The entity's state, with its default values.
  text = "";
  changes = 0;

  /** Replaces the text and returns the number of changes. */
  write({ text }: { text: string }): number {
    if (!text) throw invalidArgument("text: must not be empty");
    this.text = text;
    this.changes++;
    this.publish(this.view()); // to all pages that watch this entity
    return this.changes;
  }

  /** Returns the text. */
  show(): string {
    return this.text;
  }

  /** Returns the snapshot that a new watcher receives. */
  override view(): { text: string; changes: number } {
    return { text: this.text, changes: this.changes };
  }
}

/** Clients import this type to get typed calls. */
export type Kinds = { sample: typeof Sample };
