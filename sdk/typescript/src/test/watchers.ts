/** The watches of a world. */
import { receivedRefusal, type Refused } from "../errors.ts";
import type { Page } from "../queries/types.ts";

/** A user's connection to an entity, from `world.watch`. */
export interface Watcher {
  /** The refusal with which the policy has ended the watch. After a revocation, advance the time by 5 s to see it. */
  readonly error: Refused | undefined;
  /** Closes the connection. After the user's last one, advance the time by 10 s to see `onUnwatch`. */
  close(): Promise<void>;
}

/** A live query, from `world.watchQuery`. */
export interface QueryWatcher<Value = any> extends Watcher {
  /** The newest page, or `undefined` after an error. After a change, advance the time by 500 ms to see it. */
  readonly page: Page<Value> | undefined;
}

/** A watcher as the world updates it. Only that of a query has `page`. */
interface Open {
  error: Refused | undefined;
  page?: Page | undefined;
}

/** Sends a command with a watch's number to the world. */
type Tell = (command: string, number: string) => Promise<any>;

/** Keeps `error` current in the watchers of queries and of entities that have a policy, and `page` in the former. */
export class GuardedWatchers {
  readonly #open = new Map<string, Open>();
  readonly #tell: Tell;

  constructor(tell: Tell) {
    this.#tell = tell;
  }

  /** Returns the watcher for a new watch. Throws if the policy has refused it. `run` also reports handlers' faults. */
  async add(number: string, run: Tell, isQuery = false): Promise<Watcher> {
    let closed: Promise<unknown> | undefined;
    const watcher: Open & Watcher = {
      error: undefined,
      ...(isQuery && { page: undefined }),
      close: async () => {
        this.#open.delete(number);
        await (closed ??= run("close_watch", number));
      },
    };
    await this.#refresh(number, watcher);
    if (watcher.error !== undefined) throw watcher.error;
    this.#open.set(number, watcher);
    return watcher;
  }

  /** Asks the world for new pages, and which watches have ended. */
  async update(): Promise<void> {
    for (const [number, watcher] of this.#open) await this.#refresh(number, watcher);
  }

  async #refresh(number: string, watcher: Open): Promise<void> {
    watcher.error ??= await this.#errorOf(number);
    if (!("page" in watcher)) return;
    const pages: Page[] = await this.#tell("watch_pages", number);
    watcher.page = watcher.error ? undefined : (pages.at(-1) ?? watcher.page);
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
