export type { Participant, ParticipantFailure } from "./participants.ts";
export {
  type CallTerms,
  type InWorld,
  type PendingTask,
  type Published,
  type Reminder,
  type Sent,
  type Unsent,
  type Watcher,
  World,
  type WorldOptions,
} from "./world.ts";
