/** The watches of a world. */
import { receivedRefusal, type Refused } from "../errors.ts";

/** A user's connection to an entity, from `world.watch`. */
export interface Watcher {
  /** The refusal with which the policy has ended the watch. After a revocation, advance the time by 5 s to see it. */
  readonly error: Refused | undefined;
  /** Closes the connection. After the user's last one, advance the time by 10 s to see `onUnwatch`. */
  close(): Promise<void>;
}

/** Sends a command with a watch's number to the world. */
type Tell = (command: string, number: string) => Promise<any>;

/** Keeps `error` current in the watchers of entities that have a policy. */
export class GuardedWatchers {
  readonly #open = new Map<string, { error: Refused | undefined }>();
  readonly #tell: Tell;

  constructor(tell: Tell) {
    this.#tell = tell;
  }

  /** Returns the watcher for a new watch. Throws if the policy has refused it. `run` also reports handlers' faults. */
  async add(number: string, run: Tell): Promise<Watcher> {
    let closed: Promise<unknown> | undefined;
    const watcher = {
      error: await this.#errorOf(number),
      close: async () => {
        this.#open.delete(number);
        await (closed ??= run("close_watch", number));
      },
    };
    if (watcher.error !== undefined) throw watcher.error;
    this.#open.set(number, watcher);
    return watcher;
  }

  /** Asks the world which watches have ended. */
  async update(): Promise<void> {
    for (const [number, watcher] of this.#open) watcher.error ??= await this.#errorOf(number);
  }

  /** Stops the updates, because the world has closed. */
  clear(): void {
    this.#open.clear();
  }

  async #errorOf(number: string): Promise<Refused | undefined> {
    const error: [status: string, text: string] | null = await this.#tell("watch_error", number);
    return error === null ? undefined : receivedRefusal(...error, undefined);
  }
}
