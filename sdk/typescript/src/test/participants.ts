/** Fails the participants of a transaction one at a time. */
import { Refused } from "../errors.ts";

/** An entity whose handler has succeeded in a transaction. */
export interface Participant {
  /** The entity, such as `"wallet/ann"`. */
  entity: string;
  /** The method's name in the cluster, or `""` for a reminder. */
  method: string;
  /** Whether the test made it fail afterwards. */
  failed: boolean;
}

/** The ways in which a test can fail a participant. */
export type ParticipantFailure = "refuse" | "crash";

/** The commands of a world that `failEach` needs. */
interface Injector {
  failParticipant(n: number, how?: ParticipantFailure): Promise<void>;
  participants(): Promise<Participant[]>;
}

/** Runs `action` with a failure of the first participant, the second, and so on, until a run has fewer than that. */
export async function failEach<T>(
  world: Injector,
  action: () => PromiseLike<T>,
  check: (entity: string, how: ParticipantFailure) => unknown,
): Promise<T> {
  for (let n = 1; ; n++) {
    for (const how of ["refuse", "crash"] as const) {
      await world.failParticipant(n, how);
      const run = (async () => action())();
      const [outcome] = await Promise.allSettled([run]);
      const failed = (await world.participants()).find(({ failed }) => failed);
      await world.failParticipant(0);
      if (failed === undefined) {
        if (n === 1 && outcome.status === "fulfilled") throw new Error("the action ran no transaction");
        return run;
      }
      // Any other error, such as a failed assertion or the exception of a background handler, is the test's result.
      if (outcome.status === "rejected" && !(outcome.reason instanceof Refused)) return run;
      await check(failed.entity, how);
    }
  }
}
