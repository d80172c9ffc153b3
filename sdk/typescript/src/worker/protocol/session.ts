/** The handshake and control messages, which the connections for kinds and for tasks have in common. */
import type { Cause } from "../../causes.ts";
import { receivedRefusal, type Refused } from "../../errors.ts";
import type { Layers } from "../../middleware/api.ts";
import type { Connection } from "./connection.ts";
import { Mistake } from "../faults.ts";
import { decodeFrame, type Message } from "./messages.ts";

/** A connection, or the share of one that a world's tasks use. */
export type Channel = Pick<Connection, keyof Connection>;

/** Returns the `hello` frame with these members. */
export function writeHello(members: object): string {
  return JSON.stringify({ hello: { protocol: 1, causes: true, ...members } });
}

/** Returns an error message if the node is older than 0.5, which has every feature that this package uses. */
export function whyTooOld(features: ReadonlySet<string>): string | undefined {
  if (features.has("history")) return undefined;
  return "this SDK needs Troupe 0.5 or later: upgrade the node and the `troupe` command";
}

export abstract class Session {
  /** The node's features, known before any work arrives. `troupe reload --check` has fewer than a node. */
  features: ReadonlySet<string> = new Set();
  /** The application's middleware. */
  layers: Layers = [];
  /** Whether the node has sent `leave`. */
  isDismissed = false;
  /** Gets the time for which the node lets a worker be silent, in ms. `troupe reload --check` has no such limit. */
  onWelcome: (timeout: number | undefined) => void = () => {};
  onReload: (timeout: number) => void = () => {};
  protected readonly node: Channel;
  readonly #hello: object;
  #flushes = false; // soon
  #refused: string | undefined; // why the node does not want this worker
  #tooOld: string | undefined; // why this worker cannot use the node

  constructor(hello: object, node: Channel) {
    this.#hello = hello;
    this.node = node;
  }

  /** Serves until the connection ends. Returns the error, if any. Throws a Mistake if the node is too old. */
  async run(): Promise<string | undefined> {
    this.node.hear((frames) => this.take(frames));
    this.greet();
    const error = await this.node.ended;
    if (this.#tooOld !== undefined) throw new Mistake(this.#tooOld);
    return this.#refused ?? error?.message;
  }

  /** Sends `hello`. */
  greet(): void {
    this.node.send(writeHello(this.#hello));
  }

  /** Closes the connection without finishing the current work, which the node then repeats. */
  halt(): void {
    this.node.hear(() => {});
    this.node.end();
  }

  /** Asks for no more work, and closes the connection when the current work is done. */
  abstract leave(): void;

  /** Sends what is queued. Closes the connection if the worker is dismissed and has no work. */
  abstract flush(): void;

  /** Flushes at the end of this turn of the event loop. */
  protected flushSoon(): void {
    if (this.#flushes) return;
    this.#flushes = true;
    setImmediate(() => {
      this.#flushes = false;
      this.flush();
    });
  }

  /** Handles frames that arrived together, and responds. */
  protected take(frames: string[]): void {
    for (const frame of frames) {
      if (this.#tooOld !== undefined) return;
      for (const message of decodeFrame(frame)) this.hear(message);
    }
    this.flush();
  }

  protected hear(message: Message): void {
    switch (message.type) {
      case "ping":
        this.node.send('{"pong":[]}');
        break;
      case "leave":
        this.isDismissed = true;
        break;
      case "welcome":
        this.features = message.features;
        this.#tooOld = whyTooOld(this.features);
        if (this.#tooOld !== undefined) this.node.end();
        else this.onWelcome(message.timeout);
        break;
      case "reload":
        this.onReload(message.timeout);
        break;
      case "refused":
        this.#refused = message.reason;
        this.node.end();
        break;
    }
  }

  /** Returns the error that `ask` throws for a rejected call. */
  protected refusal(status: string, text: string, cause?: Cause): Refused {
    return receivedRefusal(status, text, cause);
  }
}
