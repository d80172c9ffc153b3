/**
 * Reports writes to an object that a call has added to its state, and kept beyond the call. They are not saved.
 *
 * Such an object cannot be frozen like those that the worker has decoded, because it may be a constant of the module. So the
 * worker keeps the fields of a few ended calls, and compares their JSON later.
 */
import { write } from "../values.ts";
import type { Method } from "./kind.ts";

const FIRST_LOOK = 1000; // ms after the call; also the least time between two samples of a method
const LAST_LOOK = 10_000;
const BYTES_PER_MS = 10; // of one method's samples

type Sample = [field: string, value: object, text: string | undefined][];

let report: ((text: string) => void) | undefined;
const reported = new Set<string>();

/** Starts or stops sampling. `say` gets one warning for each field of a class. */
export function watchLateWrites(say: typeof report): void {
  report = say;
}

/** Keeps the fields of an entity whose call has ended. */
export function sampleFields(entity: object, method: Method): void {
  if (report === undefined) return;
  const title = entity.constructor.name;
  const sample: Sample = Object.entries(entity).flatMap(([name, value]: [string, unknown]) =>
    typeof value === "object" && value !== null ? [[`${title}.${name}`, value, textOf(value)]] : [],
  );
  const bytes = sample.reduce((sum, [, , text]) => sum + (text?.length ?? 0), 0);
  method.isSampled = true;
  rest(method, Math.max(FIRST_LOOK, bytes / BYTES_PER_MS));
  for (const delay of [FIRST_LOOK, LAST_LOOK]) setTimeout(compare, delay, sample, method).unref();
}

function rest(method: Method, time: number): void {
  setTimeout(() => (method.isSampled = false), time).unref();
}

function compare(sample: Sample, method: Method): void {
  for (const [field, value, text] of sample) {
    if (reported.has(field) || textOf(value) === text) continue;
    reported.add(field);
    report?.(
      `warning: ${field} was changed after ${method.title} had finished, and that change is not saved; await all work ` +
        "in the method, use a timer or a task, or store a copy of a shared object",
    );
  }
}

function textOf(value: object): string | undefined {
  try {
    return write(value, "a field");
  } catch {
    return undefined;
  }
}
