/** Hides the clock from a roles function. A cached role would outlast its expiry. */

const MESSAGE = "`roles` cannot read the time, because its result is cached: end a role with a reminder";

/** Replaces the global `Date` with one that only converts. Returns the function that restores it. */
export function forbidClock(run: { clockError: TypeError | undefined }): () => void {
  const real = Date;
  let isForbidden = true; // a module that is loaded meanwhile may keep the replacement
  const read = <T>(time: T): T => {
    if (isForbidden) throw (run.clockError ??= new TypeError(MESSAGE));
    return time;
  };
  const guarded: DateConstructor = new Proxy(real, {
    apply: () => read(real()),
    get: (_, key): unknown => (key === "now" ? () => read(real.now()) : Reflect.get(real, key)),
    construct(_, values, target) {
      const date = Reflect.construct(real, values, target === guarded ? real : target) as Date;
      return values.length === 0 ? read(date) : date;
    },
  });
  globalThis.Date = guarded;
  return () => {
    isForbidden = false;
    globalThis.Date = real;
  };
}
