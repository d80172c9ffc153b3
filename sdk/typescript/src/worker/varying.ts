/**
 * Finds the fields whose default varies, such as a random code or the current time. A stored entity that lacks one would show
 * another value at each load, so its state is saved at once: docs/reference/worker-protocol.md#varying-defaults.
 *
 * New entities are compared with the first. Some are made at another time, for a caller, and with extreme random numbers.
 */
import { isDeepStrictEqual } from "node:util";
import { begin, type EntityClass } from "./entity.ts";
import type { Fields, State } from "./fields.ts";
import type { Identity } from "./protocol/messages.ts";
import { Turn } from "./turn.ts";

const SAMPLES = 32; // a coin from `crypto` shows both sides
const LATER_MS = ((400 * 24 + 1) * 3600 + 61) * 1000; // every unit of a date differs

/** Returns the fields of a class whose default varies, by their names in the class. */
export function varyingFields(cls: EntityClass, fields: Fields): string[] {
  const samples: State[] = [];
  const add = (caller?: Identity): void => {
    try {
      samples.push({ ...begin(cls, Turn.withoutNode(caller)) });
    } catch {
      // An initializer may reject the made-up conditions. The other samples still count.
    }
  };
  for (let i = 0; i < SAMPLES; i++) add();
  for (const random of [0, 1 - Number.EPSILON]) elsewhen(random, () => add({ name: "sample", proof: "jwt" }));
  const [first = {}, ...others] = samples;
  return Object.keys(first).filter(
    (name) => fields.has(name) && others.some((other) => !isDeepStrictEqual(other[name], first[name])),
  );
}

/** Runs a function with a clock that is ahead, and with a fixed result of `Math.random`. */
function elsewhen(random: number, run: () => void): void {
  const real = Date;
  const now = () => real.now() + LATER_MS;
  const later: DateConstructor = new Proxy(real, {
    apply: () => new real(now()).toString(),
    get: (_, key): unknown => (key === "now" ? now : Reflect.get(real, key)),
    construct: (_, values, target) =>
      Reflect.construct(real, values.length === 0 ? [now()] : values, target === later ? real : target) as Date,
  });
  const restore = [replace(globalThis, "Date", later), replace(Math, "random", () => random), ...advanceTemporal()];
  try {
    run();
  } finally {
    for (const undo of restore) undo();
  }
}

function advanceTemporal(): (() => void)[] {
  type Clocks = Record<string, (...values: unknown[]) => { add(duration: object): unknown }>;
  const clocks = (globalThis as { Temporal?: { Now: object } }).Temporal?.Now as Clocks | undefined;
  if (clocks === undefined) return [];
  return ["instant", "plainDateISO", "plainDateTimeISO", "plainTimeISO", "zonedDateTimeISO"].map((name) => {
    const read = clocks[name]!;
    return replace(clocks, name, (...values: unknown[]) => read(...values).add({ milliseconds: LATER_MS }));
  });
}

/** Replaces a member, and returns the function that restores it. */
function replace(owner: object, name: string, value: unknown): () => void {
  const before: unknown = Reflect.get(owner, name);
  Reflect.set(owner, name, value);
  return () => void Reflect.set(owner, name, before);
}
