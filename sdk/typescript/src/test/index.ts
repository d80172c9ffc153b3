export type { Participant, ParticipantFailure } from "./participants.ts";
export type { QueryWatcher, Watcher } from "./watchers.ts";
export {
  type CallTerms,
  type InWorld,
  type PendingTask,
  type Published,
  type Reminder,
  type Sent,
  type Unsent,
  World,
  type WorldOptions,
} from "./world.ts";
