/** Reads the data of a stream's events. */
import { read } from "../values.ts";

/** An update of one topic. */
export interface Told {
  type: "event" | "view" | "gap" | "waiting";
  topic: string;
  /** The event or the view. */
  value?: unknown;
  missed?: number | undefined;
  /** The topic's part of the stream's id from now on, if the id does not come with the update. */
  at?: string | undefined;
  /** Identifies a view. Set only if the node will send its changes. */
  digest?: string | undefined;
  /** The view is sent only because the stream asked for changes. */
  changed?: boolean | undefined;
}

/** An update as JSON. A payload of unknown type is in `text`, or as base64 in `bytes`. */
interface Data extends Omit<Told, "type" | "value"> {
  view?: unknown;
  event?: unknown;
  text?: string;
  bytes?: string;
}

/** Reads base64. */
export const bytesOf = (text: string) => Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));

/** Returns the update in an event of a stream, or undefined if it cannot be read. */
export function readTold(type: string | undefined, json: string): Told | undefined {
  try {
    const { topic, missed, at, view, event, text, bytes, digest, changed } = read(json) as Data;
    if (type === "gap" || type === "waiting") return { type, topic, missed, at };
    // `??` would skip null, which is a value.
    const value = bytes === undefined ? [event, view, text].find((one) => one !== undefined) : bytesOf(bytes);
    return (type === "event" || type === "view") && value !== undefined
      ? { type, topic, value, missed, at, ...(digest && { digest, changed }) }
      : undefined;
  } catch {
    return undefined;
  }
}
