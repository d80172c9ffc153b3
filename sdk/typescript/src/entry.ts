/** The entry point of `import "troupe"`: index.ts, with the classes of the copy that runs the entities (shared.ts). */
import * as own from "./index.ts";
import { shared } from "./shared.ts";

// A copy without `keepHistory` would also ignore policies, indexes and middleware.
if (shared.main !== undefined && !Object.hasOwn(shared.main, "keepHistory"))
  throw new TypeError("the worker's copy of the package troupe is too old for this bundle; upgrade it to 0.5 or later");

export * from "./index.ts";
export const Entity = shared.main?.Entity ?? own.Entity;
export const Refused = shared.main?.Refused ?? own.Refused;
export const currentCall = shared.main?.currentCall ?? own.currentCall;
export const entriesOfVersion = shared.main?.entriesOfVersion ?? own.entriesOfVersion;
export const log = shared.main?.log ?? own.log;
export const table = shared.main?.table ?? own.table;
export const task = shared.main?.task ?? own.task; // keeps this module in a bundle that has only tasks

// This copy's client and helpers, such as notFound, still create its own Refused.
if (Refused !== own.Refused) Object.setPrototypeOf(own.Refused.prototype, Refused.prototype);
